import { describe, expect, it } from 'vitest';
import { withExited } from '../../../test/support/fixtures/claims.ts';
import { aRunOf, DRAINED, HOOKED_KINDS, planWithHooks } from '../../../test/support/fixtures/hooked-pods.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW } from '../../../test/support/fixtures/pods.ts';
import { aStatefulPod } from '../../../test/support/fixtures/stateful-sets.ts';
import { GATE_CLOSED_REASON, MOVE_ANNOTATION, READINESS_GATE } from '../../well-known-keys.ts';

const CLOSED_GATE = { type: READINESS_GATE, status: 'False', reason: GATE_CLOSED_REASON, message: 'r2' } as const;

describe('under InplaceUpdate, a pod with a container that has exited for good', () => {
  const updateStrategy = { type: 'InplaceUpdate' } as const;

  it.each([
    ['game', 'delete'],
    ['logs', 'close-gate'],
  ] as const)('is recreated only if that container gets the new image: %s', (container, act) => {
    const pods = [withExited(aPod('r1').notReady().build(), container)];
    expect(plan({ spec: { replicas: 1, updateStrategy }, pods }).moves).toMatchObject([{ act }]);
  });

  it('is kept and reported with fallback: Fail', () => {
    const strict = { ...updateStrategy, inPlaceUpdateStrategy: { fallback: 'Fail' } } as const;
    const pods = [withExited(aPod('r1').notReady().build(), 'game')];
    const { moves, blockers } = plan({ spec: { replicas: 1, updateStrategy: strict }, pods });
    expect(moves).toEqual([]);
    expect(blockers.map(({ reason }) => reason)).toContain('InPlaceNotPossible');
  });

  it('is replaced in a fleet, even if its update has begun', () => {
    const updating = aPod('r1').condition({ ...CLOSED_GATE, lastTransitionTime: iso(NOW) });
    const pods = [withExited(updating.notReady(0).build(), 'game')];
    const { moves } = plan({ spec: { replicas: 1, updateStrategy, fleet: { maxPods: 1 } }, pods });
    expect(moves).toMatchObject([{ act: 'delete', cause: 'failed' }]);
  });
});

describe.each(HOOKED_KINDS)('%s: the recreation of such a pod', (kind) => {
  const inGracePeriod = (mark: object) => {
    const pod = aStatefulPod(0, 'r1').condition({ ...CLOSED_GATE, lastTransitionTime: iso(NOW - 60_000) });
    return withExited(
      pod
        .annotated({ [MOVE_ANNOTATION]: JSON.stringify(mark) })
        .notReady(0)
        .build(),
      'game',
    );
  };

  it('runs the pre-update hook if there is no pre-delete hook', () => {
    const pods = [withExited(aStatefulPod(0, 'r1').notReady().build(), 'game')];
    expect(planWithHooks(kind, { pods }).moves).toMatchObject([{ act: 'mark', mark: { gate: 'preinplace' } }]);
  });

  it('takes the place of the image patch after a grace period', () => {
    const observed = { pods: [inGracePeriod(DRAINED)], hookRuns: [aRunOf(0, DRAINED, 'Successful')] };
    expect(planWithHooks(kind, observed).moves).toMatchObject([{ act: 'delete', cause: 'update' }]);
  });

  it('waits for a pre-delete hook after a grace period', () => {
    const mark = { ...DRAINED, gate: undefined };
    const { moves, blockers } = planWithHooks(kind, {
      pods: [inGracePeriod(mark)],
      hookRuns: [aRunOf(0, mark, 'Running')],
      spec: { preDeleteUpdateStrategy: { hook: { templateName: 'leave' } } },
    });
    expect(moves).toEqual([]);
    expect(blockers.map(({ reason }) => reason)).toContain('GateWaiting');
  });
});
