import { expect, it } from 'vitest';
import { restartRejectionOf } from '../../core/pods/in-place/admission.ts';
import { RESTARTED_IN_PLACE_AT } from '../../core/pods/in-place/diff.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import { getReadinessGateState } from '../../core/pods/predicates.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { dropsDigest, type ImagePolicy, keepsAll, PIN_POLICIES } from '../../test/support/fixtures/image-policies.ts';
import { anAttempt, moveTargetOf, PodActivityFixture, summaryOf } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, iso, NOW, templateOf } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { runMoves } from './moves.ts';

useTestClock('skipping');

const IMAGE = 'game:r1@sha256:1';

/** Revision r2 has a new image, and r3 only restarts the container. */
function setUp(policy: ImagePolicy) {
  const fixture = new PodActivityFixture({ updateStrategy: { type: 'InplaceUpdate' } });
  const { cluster, owner } = fixture;
  const template = templateOf('game:r1');
  const metadata = { ...template.metadata, annotations: { [RESTARTED_IN_PLACE_AT]: iso(NOW) } };
  cluster.put('controllerrevisions', {
    metadata: { name: 'r3', namespace: 'default', labels: { app: 'lobby' }, ownerReferences: [owner] },
    revision: 3,
    data: { spec: { template: { ...template, metadata } } },
  } as never);
  cluster.admitPodUpdate = ({ spec: { containers } }, old) => {
    const image = policy(containers[0]!.image!, old.spec.containers[0]!.image, false);
    if (image === undefined) throw apiError('forbidden', 'not this image');
    containers[0]!.image = image;
  };
  for (const name of ['lobby-a', 'lobby-b'])
    fixture.adopt(
      aPod('r1', name)
        .with(({ spec }) => Object.assign(spec.containers[0]!, { image: IMAGE }))
        .build(),
    );
  const run = async (move: object, name = 'lobby-a') => {
    const item = { ...moveTargetOf(cluster.pod(name)!), ...move } as Move;
    return summaryOf(await runMoves(fixture.ports, fixture.moveRequest([item]), anAttempt()));
  };
  const countDryRuns = () => cluster.requests.filter((request) => request.startsWith('dryRunPatch')).length;
  return { fixture, run, countDryRuns, pod: () => cluster.pod('lobby-a')! };
}

const closeGate = (revision: string) => ({ act: 'close-gate', revision, thenPatch: true, spends: true });
const MARK = {
  act: 'mark',
  mark: { kind: 'update', revision: 'r3', gate: 'preinplace', attempt: '1', hookRun: 'drain' },
};

it.for([closeGate('r3'), MARK, { act: 'patch-images', revision: 'r3', spends: true }])(
  'a rejected pin is recorded in place of the move $act',
  async (move) => {
    for (const [name, policy, message] of PIN_POLICIES.filter(([name]) => name !== 'drops-tag')) {
      const { run, pod } = setUp(policy);
      expect(await run(move), name).toEqual({ done: 0, moved: 1, unresolved: [] });
      expect(restartRejectionOf(pod())).toEqual({ revision: 'r3', cause: expect.stringContaining(message) });
      expect([getReadinessGateState(pod()), getMoveMark(pod()), pod().spec.containers[0]?.image]).toEqual([
        'open',
        undefined,
        IMAGE,
      ]);
    }
  },
);

it('a policy that keeps the digest and the tag does not prevent a restart', async () => {
  const { run, pod } = setUp((image) => image.replace(/^game/, 'mirror/game'));
  await run(closeGate('r3'));
  expect(pod().spec.containers[0]?.image).toBe('mirror/game:r1-restart-1@sha256:1');
});

it.for(['r2', 'r3'])('a policy that refuses any change is no reason to recreate a pod for %s', async (revision) => {
  const { run, pod } = setUp(() => undefined);
  expect((await run(closeGate(revision))).unresolved).toEqual(['close-gate lobby-a refused']);
  expect([getReadinessGateState(pod()), restartRejectionOf(pod())]).toEqual(['open', undefined]);
});

it.for([
  ['unavailable', ['close-gate lobby-a refused']],
  ['network', []],
] as const)('a dry run that fails with %s leaves the pod in service', async ([reason, unresolved]) => {
  const { fixture, run, pod } = setUp(keepsAll);
  fixture.cluster.fail({ verb: 'dryRunPatch', error: apiError(reason) });
  expect((await run(closeGate('r3'))).unresolved).toEqual(unresolved);
  expect([getReadinessGateState(pod()), restartRejectionOf(pod())]).toEqual(['open', undefined]);
});

it('one dry run of a new image serves all pods', async () => {
  const { run, countDryRuns } = setUp(dropsDigest);
  for (const name of ['lobby-a', 'lobby-b']) expect((await run(closeGate('r2'), name)).done).toBe(1);
  expect(countDryRuns()).toBe(1);
});

it('a webhook that outlasts a plan is not waited for again', async () => {
  const { fixture, run, pod, countDryRuns } = setUp((image) => {
    fixture.nowMs += 6_000;
    return image;
  });
  const move = { ...closeGate('r2'), thenPatch: false };
  expect((await run(move)).done).toBe(0);
  await run(move);
  expect([getReadinessGateState(pod()), countDryRuns()]).toEqual(['closed', 1]);
});
