import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, revision } from '../../../test/support/fixtures/pods.ts';
import { listReadyReaders } from '../../pods/in-place/gate-need.ts';
import { GATE_CLOSED_REASON, READINESS_GATE } from '../../well-known-keys.ts';
import type { PlanInput } from './types.ts';

const CLOSED = { type: READINESS_GATE, status: 'False', reason: GATE_CLOSED_REASON, message: 'r2' } as const;

const planBehindService = (pod: Pod, selector: Record<string, string>, input: Partial<PlanInput>) =>
  plan({
    spec: { updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 0 } },
    pods: [pod],
    listReadyReaders: () => listReadyReaders([{ metadata: { name: 'web' }, spec: { selector } }], []),
    findDeparture: () => undefined,
    ...input,
  });

describe('an update that changes a label', () => {
  function planFirstMove(selector: Record<string, string>, deliversFiles: boolean) {
    const revisions = ['r1', 'r2'].map((name, index) => {
      const { template, ...rest } = revision(name, index + 1);
      const metadata = { labels: { app: 'lobby', version: name }, annotations: { map: name } };
      const env = [{ name: 'MAP', valueFrom: { fieldRef: { fieldPath: "metadata.annotations['map']" } } }];
      const containers = template.spec.containers.map((each) => ({ ...each, ...(deliversFiles && { env }) }));
      return { ...rest, template: { metadata, spec: { containers, volumes: [{ name: 'secret' }] } } };
    });
    const pod = aPod('r1').with(({ metadata }) => Object.assign(metadata.labels!, { version: 'r1' }));
    return planBehindService(pod.build(), selector, { revisions }).moves[0];
  }

  it('drains the pod from a Service before the label hides that Service', () => {
    expect(planFirstMove({ version: 'r1' }, true)).toMatchObject({ act: 'close-gate', thenPatch: false });
  });

  it('does not put a Ready pod into a Service with the patch that stops it', () => {
    expect(planFirstMove({ version: 'r2' }, false)).toMatchObject({ act: 'close-gate', thenPatch: false });
  });

  it('delivers files during the drain if the Services stay the same', () => {
    expect(planFirstMove({ app: 'lobby' }, true)).toMatchObject({ act: 'close-gate', thenPatch: true });
  });
});

it.each([
  ['right', 0],
  ['behind', 60_000],
])('without EndpointSlices, a drain takes its time on a node whose clock is %s', (_, behindMs) => {
  const pod = aPod('r1')
    .condition({ ...CLOSED, lastTransitionTime: iso(NOW) })
    .notReady(behindMs)
    .build();
  const planAt = (nowMs: number) => planBehindService(pod, { app: 'lobby' }, { nowMs });
  expect(planAt(NOW + 3_999)).toMatchObject({ moves: [], lookAgainAtMs: NOW + 4_000 });
  expect(planAt(NOW + 4_000).moves).toMatchObject([{ act: 'patch-images' }]);
});
