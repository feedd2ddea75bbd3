/**
 * A pod whose revision is missing is updated if it clearly differs from the target. Otherwise it is kept and reported.
 */
import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, revision, templateOf } from '../../../test/support/fixtures/pods.ts';
import { aStatefulPod, statefulSetPlanInput } from '../../../test/support/fixtures/stateful-sets.ts';
import { planGameStatefulSet } from './game-stateful-set/planner.ts';

/** A pod with the image of r2 and an injected sidecar. */
const matchingPod = (name = 'lobby-a'): Pod =>
  aPod('gone', name)
    .with(({ spec }) => {
      spec.containers = [
        { name: 'game', image: 'game:r2' },
        { name: 'mesh', image: 'm' },
      ];
    })
    .build();
const differingPod = (name = 'lobby-b'): Pod => aPod('gone', name).build();

const moved = ({ moves }: ReturnType<typeof plan>) => moves.map(({ act, pod }) => `${act} ${pod}`);

describe.each(['RollingUpdate', 'InplaceUpdate', 'HotPatchUpdate'] as const)('under %s', (type) => {
  const spec = { replicas: 2, updateStrategy: { type, maxUnavailable: 2 } };

  it('replaces a pod that differs from the target', () => {
    expect(moved(plan({ spec, pods: [differingPod('lobby-a'), differingPod()] }))).toEqual([
      'delete lobby-a',
      'delete lobby-b',
    ]);
  });

  it('keeps and reports a pod that may already match the target', () => {
    const result = plan({ spec, pods: [matchingPod(), differingPod()] });
    expect(moved(result)).toEqual(['delete lobby-b']);
    expect([result.reached, result.blockers.find(({ reason }) => reason === 'RevisionMissing')]).toEqual([
      false,
      expect.objectContaining({ pod: 'lobby-a', message: expect.stringMatching(/has revision gone.*delete it/) }),
    ]);
  });

  it('replaces such a pod once the template gets a new annotation', () => {
    const template = { ...templateOf('game:r2'), metadata: { labels: { app: 'lobby' }, annotations: { now: '1' } } };
    const result = plan({
      spec,
      pods: [matchingPod(), aPod('r2').build()],
      revisions: [{ ...revision('r2', 2), template }],
    });
    expect(moved(result)).toEqual(['delete lobby-a']);
  });
});

it('keeps such a pod in a GameStatefulSet and updates the others', () => {
  const pods = [
    aStatefulPod(0, 'r1').build(),
    aStatefulPod(1, 'gone')
      .with(({ spec }) => {
        spec.containers = [
          { name: 'game', image: 'game:r2' },
          { name: 'mesh', image: 'm' },
        ];
      })
      .build(),
  ];
  const result = planGameStatefulSet(
    statefulSetPlanInput({ spec: { replicas: 2, podManagementPolicy: 'Parallel' }, pods }),
  );
  expect(moved(result)).toEqual(['delete lobby-0']);
  expect(result.blockers).toContainEqual(expect.objectContaining({ reason: 'RevisionMissing', pod: 'lobby-1' }));
});

it('does not report a missing revision while paused', () => {
  const allowance = { revision: 'r2', partition: 0, paused: true };
  expect(plan({ spec: { replicas: 1 }, allowance, pods: [matchingPod()] }).blockers).toEqual([]);
});

describe('a pod in a BCS grace period whose revision is missing', () => {
  const stranded = (gate: 'True' | 'False') =>
    aPod('gone', 'lobby-a')
      .with((pod) => {
        const updateTimestamp = iso(NOW - 60_000);
        Object.assign(pod.metadata.annotations!, {
          'inplace-update-grace': JSON.stringify({ revision: 'gone', containerImages: { game: 'game:gone' } }),
          'inplace-update-state': JSON.stringify({ revision: 'gone', updateTimestamp, lastContainerStatuses: {} }),
        });
        pod.spec.containers[0]!.image = 'game:r2';
        pod.status!.conditions!.find(({ type }) => type === 'InPlaceUpdateReady')!.status = gate;
      })
      .build();

  it.each(['True', 'False'] as const)('is reported and not updated (readiness gate %s)', (gate) => {
    const result = plan({ spec: { replicas: 1, updateStrategy: { type: 'InplaceUpdate' } }, pods: [stranded(gate)] });
    expect(moved(result)).toEqual(gate === 'True' ? [] : ['open-gate lobby-a']);
    expect(result.blockers[0]).toMatchObject({ reason: 'RevisionMissing', pod: 'lobby-a' });
  });

  it('is also reported while paused', () => {
    const allowance = { revision: 'r2', partition: 0, paused: true };
    const { blockers } = plan({ spec: { replicas: 1 }, allowance, pods: [stranded('True')] });
    expect(blockers).toMatchObject([
      { reason: 'RevisionMissing', message: expect.stringContaining('remove its annotation inplace-update-grace') },
    ]);
  });

  it('is not reported if this plan replaces it', () => {
    const pod = stranded('True');
    pod.spec.containers[0]!.image = 'game:r1';
    const result = plan({ spec: { replicas: 1, updateStrategy: { type: 'InplaceUpdate' } }, pods: [pod] });
    expect(moved(result)).toEqual(['delete lobby-a']);
    expect(result.blockers.map(({ reason }) => reason)).not.toContain('RevisionMissing');
  });
});
