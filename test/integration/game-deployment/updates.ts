/** Updates without canary steps: recreation, in-place updates, `maxUnavailable`, `maxSurge` and `partition`. */
import { expect } from 'vitest';
import { hasReadinessGate } from '../../../core/pods/predicates.ts';
import { HOT_PATCH_ANNOTATION, REVISION_LABEL } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { signalsSent, timerSummaries } from '../rollout/rollout-history.ts';
import type { GameFixture, WorkloadScenarios } from './fixture.ts';
import { conditionOf, type GameNamespace, imageOf, isCurrent, restartsOf, uidsOf } from './game-namespace.ts';
import { gameDeployment, WITHOUT_PULLS, withContainers } from './manifests.ts';

const createdAtMs = ({ metadata }: Pod) => Date.parse(metadata.creationTimestamp ?? '');
const readyAtMs = ({ status }: Pod) =>
  Date.parse(status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? '');

/** The notes about pods of the latest rollout, once it has ended. */
async function readPodNotes({ temporalClient }: GameFixture, ns: GameNamespace): Promise<string[]> {
  await ns.rolloutResult('lobby');
  const history = await temporalClient.workflow.getHandle(ns.rolloutId('lobby')).fetchHistory();
  return timerSummaries(history).filter((note) => /^(the rollout|pods of) /.test(note));
}

export const updates: WorkloadScenarios = {
  'RollingUpdate with maxSurge replaces every pod and never goes below replicas': async (fixture) => {
    const ns = await fixture.namespace('surge');
    const updateStrategy = { type: 'RollingUpdate' as const, maxUnavailable: 0, maxSurge: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 3, updateStrategy }));
    const before = uidsOf(await ns.untilPods({ 'game:1': 3 }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const fewest = { ready: 3 };
    await ns.until('all pods are replaced', 'lobby', (workload) => {
      const { status } = workload;
      fewest.ready = Math.min(fewest.ready, status?.readyReplicas ?? 0);
      return isCurrent(workload) && status?.updatedReadyReplicas === 3 && status.replicas === 3;
    });
    expect(fewest.ready).toBe(3);
    const after = uidsOf(await ns.untilPods({ 'game:2': 3 }));
    expect(after.filter((uid) => before.includes(uid))).toEqual([]);
    await ns.untilReady('lobby');
  },

  'the rollout waits at the partition and completes when it is lowered': async (fixture) => {
    const ns = await fixture.namespace('partition');
    const strategy = { type: 'InplaceUpdate' as const, maxUnavailable: 2 };
    await ns.apply(gameDeployment('lobby', { updateStrategy: { ...strategy, partition: 3 } }));
    await ns.untilPods({ 'game:1': 5 });
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const message = await ns.untilReason('lobby', 'Ready', 'PartitionReached');
    expect(message).toContain('spec.updateStrategy.partition');
    await ns.untilPods({ 'game:1': 3, 'game:2': 2 });
    expect(await ns.isRunning(ns.rolloutId('lobby'))).toBe(true);
    await ns.patch('lobby', { spec: { updateStrategy: { partition: 0 } } });
    await ns.untilPods({ 'game:2': 5 });
    expect(await ns.rolloutResult('lobby')).toMatchObject({ outcome: 'Completed' });
    await ns.untilReady('lobby');
  },

  'paused: true stops updates, but not scaling or pod replacement': async (fixture) => {
    const ns = await fixture.namespace('paused');
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    await ns.patch('lobby', { spec: { updateStrategy: { paused: true } } });
    await ns.setImage('lobby', 'game:2');
    await ns.untilReason('lobby', 'Paused', 'PausedByUser');
    await ns.untilReason('lobby', 'Ready', 'PausedByUser');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    const [pod] = await ns.untilPods({ 'game:1': 3 });
    await ns.kubectl('delete', 'pod', pod?.metadata.name ?? '', '--wait=false');
    await ns.eventually('the pod is replaced', async () =>
      (await ns.pods()).every(({ metadata }) => metadata.uid !== pod?.metadata.uid),
    );
    await ns.untilPods({ 'game:1': 3 });
    await ns.patch('lobby', { spec: { updateStrategy: { paused: false } } });
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
    expect(conditionOf(await ns.workload('lobby'), 'Paused')).toMatchObject({ status: 'False' });
  },

  'waits for minReadySeconds before replacing the next pod': async (fixture) => {
    const ns = await fixture.namespace('min-ready');
    const updateStrategy = { type: 'RollingUpdate' as const, maxUnavailable: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 2, minReadySeconds: 4, updateStrategy }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const pods = await ns.untilPods({ 'game:2': 2 });
    const [first, second] = pods.sort((a, b) => createdAtMs(a) - createdAtMs(b));
    expect(createdAtMs(second!) - readyAtMs(first!)).toBeGreaterThanOrEqual(4_000);
    const waiting = await ns.workload('lobby');
    if ((waiting.status?.availableReplicas ?? 0) < 2) expect(conditionOf(waiting, 'Ready')?.status).toBe('False');
    await ns.untilReady('lobby');
  },

  'recreates pods and records an event if a change cannot be applied in place': async (fixture) => {
    const ns = await fixture.namespace('not-in-place');
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };
    const container = { env: [{ name: 'MAP', value: 'desert' }] };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy }));
    const before = uidsOf(await ns.untilPods({ 'game:1': 2 }));
    await ns.untilReady('lobby');
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy, container }));
    await ns.eventually('both pods are recreated', async () =>
      uidsOf(await ns.pods()).every((uid) => !before.includes(uid)),
    );
    await ns.untilReady('lobby');
    const { note } = await ns.untilEvent('InPlaceNotPossible');
    expect(note).toMatch(/cannot be updated in place because .*env.* differs; the pod is recreated/);
  },

  'template metadata alone is patched without a restart': async (fixture) => {
    const ns = await fixture.namespace('metadata');
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy }));
    const before = await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    const podAnnotations = { 'example.com/motd': 'welcome' };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy, podAnnotations }));
    const { status } = await ns.until(
      'both pods are at the new revision',
      'lobby',
      (workload) =>
        workload.status?.updateRevision !== before[0]?.metadata.labels?.[REVISION_LABEL] &&
        workload.status?.updatedReadyReplicas === 2,
    );
    const after = await ns.pods();
    expect(uidsOf(after)).toEqual(uidsOf(before));
    expect(after.map(restartsOf)).toEqual([0, 0]);
    for (const { metadata } of after) {
      expect(metadata.annotations).toMatchObject(podAnnotations);
      expect(metadata.labels?.[REVISION_LABEL]).toBe(status?.updateRevision);
    }
  },

  'a broken image stops the rollout at maxUnavailable until it is fixed': async (fixture) => {
    const ns = await fixture.namespace('broken-image');
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 3, updateStrategy, annotations: WITHOUT_PULLS }));
    await ns.untilPods({ 'game:1': 3 });
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:404');
    await ns.eventually('the reason is in the Ready condition', async () =>
      /ImagePullBackOff|ErrImagePull/.test(conditionOf(await ns.workload('lobby'), 'Ready')?.message ?? ''),
    );
    expect((await ns.pods()).map(imageOf).sort()).toEqual(['game:1', 'game:1', 'game:404']);
    await ns.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
  },

  'kubectl.kubernetes.io/restartedAt recreates pods even with InplaceUpdate': async (fixture) => {
    const ns = await fixture.namespace('restarted');
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy }));
    const before = uidsOf(await ns.untilPods({ 'game:1': 2 }));
    await ns.untilReady('lobby');
    const podAnnotations = { 'kubectl.kubernetes.io/restartedAt': '2026-11-30T12:00:00Z' };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy, podAnnotations }));
    await ns.eventually('both pods are recreated', async () =>
      uidsOf(await ns.pods()).every((uid) => !before.includes(uid)),
    );
    await ns.untilReady('lobby');
  },

  'HotPatchUpdate patches one pod at a time and waits for the kubelet to report the image': async (fixture) => {
    const ns = await fixture.namespace('hot-patch');
    const updateStrategy = { type: 'HotPatchUpdate' as const, maxUnavailable: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 3, updateStrategy }));
    const before = uidsOf(await ns.untilPods({ 'game:1': 3 }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const pods = await ns.untilPods({ 'game:2': 3 });
    expect(uidsOf(pods)).toEqual(before);
    for (const { metadata } of pods) expect(metadata.annotations?.[HOT_PATCH_ANNOTATION]).toBe('true');
    expect(await ns.rolloutResult('lobby')).toMatchObject({ outcome: 'Completed' });
    await ns.untilReady('lobby');
    await ns.eventually(
      'the event is recorded',
      async () => (await ns.events('SuccessfulUpdatePodHotPatch')).length > 0,
    );
    expect((await readPodNotes(fixture, ns))[0]).toMatch(/^the rollout hot-patched \d pods: /);
  },

  'reports an exceeded progress deadline and keeps trying': async (fixture) => {
    const ns = await fixture.namespace('deadline');
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy, annotations: WITHOUT_PULLS }));
    await ns.untilReady('lobby');
    // Set the deadline only now. It also applies to the initial creation, which could exceed it on a slow machine.
    const broken = {
      replicas: 2,
      updateStrategy,
      annotations: WITHOUT_PULLS,
      progressDeadlineSeconds: 8,
      image: 'game:404',
    };
    await ns.apply(gameDeployment('lobby', broken));
    const message = await ns.untilReason('lobby', 'Progressing', 'ProgressDeadlineExceeded');
    expect(message).toContain('progressDeadlineSeconds 8');
    await ns.untilEvent('ProgressDeadlineExceeded');
    await ns.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:2': 2 });
    await ns.untilReady('lobby');
  },

  'policy OrderedReady updates the containers of a pod one at a time': async (fixture) => {
    const ns = await fixture.namespace('ordered');
    const inPlaceUpdateStrategy = { policy: 'OrderedReady' as const };
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1, inPlaceUpdateStrategy };
    const buildWithSidecar = (version: number) => {
      const containers = ['game', 'side'].map((name) => ({ name, image: `${name}:${version}` }));
      return withContainers(gameDeployment('lobby', { replicas: 2, updateStrategy }), containers);
    };
    await ns.apply(buildWithSidecar(1));
    const before = uidsOf(await ns.untilPods({ 'game:1': 2 }));
    await ns.untilReady('lobby');
    await ns.apply(buildWithSidecar(2));
    await ns.untilReady('lobby');
    const pods = await ns.untilPods({ 'game:2': 2 });
    expect(uidsOf(pods)).toEqual(before);
    for (const { spec } of pods) expect(spec.containers.map(({ image }) => image)).toEqual(['game:2', 'side:2']);
    const digests = pods[0]!.status!.containerStatuses!.map(({ imageID }) => imageID.split('@').at(-1)!);
    expect(await readPodNotes(fixture, ns)).toEqual([
      expect.stringMatching(/^the rollout updated 2 pods in place: [\w-]+, [\w-]+$/),
      ...digests.map((digest) => expect.stringContaining(`ran \`${digest}\``)),
    ]);
  },

  'creates new pods at the new revision if one edit changes both template and replicas': async (fixture) => {
    const ns = await fixture.namespace('one-edit');
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    const before = uidsOf(await ns.untilPods({ 'game:1': 2 }));
    await ns.untilReady('lobby');
    const columns = 'custom-columns=UID:.metadata.uid,IMAGE:.spec.containers[0].image';
    const watching = fixture.follow(['-n', ns.name, 'get', 'pods', '-w', '--no-headers', '-o', columns]);
    await ns.patch('lobby', {
      spec: { replicas: 6, template: { spec: { containers: [{ name: 'game', image: 'game:2' }] } } },
    });
    await ns.untilPods({ 'game:2': 6 });
    await ns.untilReady('lobby');
    watching.end();
    const old = new Set(watching.lines.filter((line) => line.includes('game:1')).map((line) => line.split(' ')[0]!));
    expect([...old].filter((uid) => !before.includes(uid))).toEqual([]);
  },

  'after a switch from RollingUpdate, pods are recreated once and then updated in place': async (fixture) => {
    const ns = await fixture.namespace('switched');
    await ns.apply(gameDeployment('lobby', { replicas: 1 }));
    await ns.untilReady('lobby');
    const ungated = await ns.pods();
    expect(ungated.map(hasReadinessGate)).toEqual([false]);
    await ns.apply(
      gameDeployment('lobby', { replicas: 1, image: 'game:2', updateStrategy: { type: 'InplaceUpdate' } }),
    );
    const gated = await ns.untilPods({ 'game:2': 1 });
    expect(gated.map(hasReadinessGate)).toEqual([true]);
    await ns.untilEvent('InPlaceNotPossible');
    await ns.setImage('lobby', 'game:3');
    expect(uidsOf(await ns.untilPods({ 'game:3': 1 }))).toEqual(uidsOf(gated));
  },

  'HotPatchUpdate to a broken image stops at maxUnavailable until it is fixed': async (fixture) => {
    const ns = await fixture.namespace('hot-patch-404');
    const updateStrategy = { type: 'HotPatchUpdate' as const, maxUnavailable: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 3, updateStrategy, annotations: WITHOUT_PULLS }));
    await ns.untilPods({ 'game:1': 3 });
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:404');
    await ns.eventually('the reason is in the Ready condition', async () =>
      /ImagePull/.test(conditionOf(await ns.workload('lobby'), 'Ready')?.message ?? ''),
    );
    expect((await ns.pods()).map(imageOf).sort()).toEqual(['game:1', 'game:1', 'game:404']);
    await ns.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
  },

  'signals progress to the rollout, which resets its progress deadline': async (fixture) => {
    const ns = await fixture.namespace('progress');
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 4, updateStrategy, progressDeadlineSeconds: 20 }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    await ns.untilReady('lobby');
    const workload = fixture.temporalClient.workflow.getHandle(ns.workloadId('lobby'));
    expect(signalsSent(await workload.fetchHistory())).toContain('progressed');
  },

  'the progress deadline applies again after the partition is lowered': async (fixture) => {
    const ns = await fixture.namespace('lowered');
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1, partition: 2 };
    await ns.apply(
      gameDeployment('lobby', { replicas: 2, updateStrategy, annotations: WITHOUT_PULLS, progressDeadlineSeconds: 3 }),
    );
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:404');
    await ns.untilReason('lobby', 'Ready', 'PartitionReached');
    await ns.patch('lobby', { spec: { updateStrategy: { partition: 1 } } });
    await ns.untilReason('lobby', 'Progressing', 'ProgressDeadlineExceeded');
    await ns.patch('lobby', { spec: { updateStrategy: { partition: 0 } } });
    await ns.setImage('lobby', 'game:2');
    await ns.untilReady('lobby');
  },
};
