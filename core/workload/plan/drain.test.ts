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

describe('a pod that has just left its EndpointSlices', () => {
  const inPlace = { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 0 } as const;
  const graced = { updateStrategy: { ...inPlace, inPlaceUpdateStrategy: { gracePeriodSeconds: 13 } } };

  function planAt(nowMs: number, proxyLagMs: number, seconds: number, spec: object, atMs = NOW) {
    const pod = aPod('r1')
      .condition({ ...CLOSED, lastTransitionTime: iso(NOW) })
      .notReady(0)
      .with((own) => Object.assign(own.spec.containers[0]!, { lifecycle: { preStop: { sleep: { seconds } } } }))
      .build();
    return plan({
      spec: { updateStrategy: inPlace, ...spec },
      pods: [pod],
      listReadyReaders: () =>
        listReadyReaders([{ metadata: { name: 'web' }, spec: { selector: { app: 'lobby' } } }], []),
      findDeparture: () => ({ atMs, isSeen: true }),
      ...{ proxyLagMs, nowMs },
    });
  }

  it.each([
    ['slow proxies', 11_000, 0, {}, 11_000],
    ['its grace period, which runs beside them', 11_000, 0, graced, 14_000],
    ['what its preStop sleep leaves', 11_000, 5, {}, 6_000],
    ['its whole grace period despite a sleep', 2_000, 5, graced, 14_000],
  ])('waits for %s', (_, lagMs, seconds, spec, waitMs) => {
    expect(planAt(NOW + waitMs - 1, lagMs, seconds, spec)).toMatchObject({ moves: [], lookAgainAtMs: NOW + waitMs });
    expect(planAt(NOW + waitMs, lagMs, seconds, spec).moves).toMatchObject([{ act: 'patch-images' }]);
  });

  it('restarts at once with a long sleep, but not before it has left', () => {
    expect(planAt(NOW, 2_000, 5, {}).moves).toMatchObject([{ act: 'patch-images' }]);
    expect(planAt(NOW, 2_000, 5, {}, Number.POSITIVE_INFINITY)).toMatchObject({ moves: [], lookAgainAtMs: NOW + 500 });
  });
});
