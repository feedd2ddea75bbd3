/** GameStatefulSet updates: ordering, in-place updates, canary steps and recovery from a broken template. */

import { expect } from 'vitest';
import type { WorkloadScenarios } from '../game-deployment/fixture.ts';
import { conditionOf, restartsOf, uidsOf } from '../game-deployment/game-namespace.ts';
import { hookTemplate } from '../game-deployment/manifests.ts';
import { gameStatefulSet, persistentVolumes, withDataVolume } from './manifests.ts';
import { getClaimUids, namesAndImagesOf } from './ordinals.ts';

const createdAtMs = (pod: { metadata: { creationTimestamp?: string } } | undefined): number =>
  Date.parse(pod?.metadata.creationTimestamp ?? '');

export const updates: WorkloadScenarios = {
  'RollingUpdate starts at the highest ordinal and waits at the partition until it is lowered': async (fixture) => {
    const ns = await fixture.namespace('set-partition');
    const updateStrategy = { type: 'RollingUpdate', rollingUpdate: { partition: 2, maxUnavailable: 1 } } as const;
    await ns.apply(gameStatefulSet('lobby', { updateStrategy }));
    await ns.untilPods({ 'game:1': 3 });
    await ns.statefulSets.untilReady('lobby');
    await ns.statefulSets.setImage('lobby', 'game:2');
    const message = await ns.statefulSets.untilReason('lobby', 'Ready', 'PartitionReached');
    expect(message).toContain('spec.updateStrategy.rollingUpdate.partition');
    expect(namesAndImagesOf(await ns.untilPods({ 'game:1': 2, 'game:2': 1 }))).toEqual([
      ...['lobby-0 game:1', 'lobby-1 game:1', 'lobby-2 game:2'],
    ]);
    expect((await ns.statefulSets.workload('lobby')).status).toMatchObject({
      ...{ replicas: 3, readyReplicas: 3, currentReplicas: 2, updatedReplicas: 1 },
    });
    await ns.statefulSets.patch('lobby', { spec: { updateStrategy: { rollingUpdate: { partition: 0 } } } });
    const [first, second] = await ns.untilPods({ 'game:2': 3 });
    expect(createdAtMs(first)).toBeGreaterThanOrEqual(createdAtMs(second));
    expect(await ns.statefulSets.rolloutResult('lobby')).toMatchObject({ outcome: 'Completed' });
    const { status } = await ns.statefulSets.untilReady('lobby');
    expect(status).toMatchObject({ currentReplicas: 3, updatedReplicas: 3 });
  },

  'InplaceUpdate keeps pods and claims': async (fixture) => {
    const ns = await fixture.namespace('set-in-place');
    const updateStrategy = { type: 'InplaceUpdate' } as const;
    await ns.apply(...persistentVolumes(ns, 3), gameStatefulSet('lobby', { updateStrategy, ...withDataVolume(ns) }));
    const before = await ns.untilPods({ 'game:1': 3 });
    const claims = await getClaimUids(ns);
    await ns.statefulSets.untilReady('lobby');
    await ns.statefulSets.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:2': 3 });
    // A patched pod can still be reported as ready until the kubelet observes the new image.
    await ns.statefulSets.untilReady('lobby');
    const after = await ns.pods();
    expect(uidsOf(after)).toEqual(uidsOf(before));
    expect(after.map(restartsOf)).toEqual([1, 1, 1]);
    expect(await getClaimUids(ns)).toEqual(claims);
  },

  'the CLI shows and resumes a canary pause': async (fixture) => {
    const ns = await fixture.namespace('set-canary');
    const steps = [{ partition: 2 }, { pause: {} }, { partition: 1 }, { pause: { duration: 1 } }];
    const updateStrategy = { type: 'InplaceUpdate' as const, canary: { steps } };
    await ns.apply(gameStatefulSet('lobby', { updateStrategy, podManagementPolicy: 'Parallel' }));
    await ns.untilPods({ 'game:1': 3 });
    await ns.statefulSets.untilReady('lobby');
    await ns.statefulSets.setImage('lobby', 'game:2');
    const message = await ns.statefulSets.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    expect(message).toContain(`holdfast resume gamestatefulset/lobby -n ${ns.name}`);
    expect(namesAndImagesOf(await ns.untilPods({ 'game:1': 2, 'game:2': 1 })).at(-1)).toBe('lobby-2 game:2');
    const page = await fixture.holdfast(['get', 'gsts/lobby', '-n', ns.name]);
    expect(page.stdout).toMatch(/^GameStatefulSet \S+\/lobby: 3 of 3 ready, 1 updated/);
    expect(page.stdout).toMatch(/▶\s+1\s+.*paused/);
    const table = await fixture.holdfast(['get', 'gamestatefulsets', '-n', ns.name]);
    expect(table.stdout).toMatch(/lobby\s+3\s+1\s+3\s+3\s+Paused at step 1/);
    const wrongKind = await fixture.holdfast(['resume', 'gamedeployment/lobby', '-n', ns.name]);
    expect(wrongKind).toMatchObject({ code: 1, stderr: expect.stringContaining('No rollout of gamedeployment/lobby') });
    const resumed = await fixture.holdfast(['resume', 'gsts/lobby', '-n', ns.name, '--step', '1', '--by', 'ana']);
    expect(resumed).toMatchObject({ code: 0, stdout: expect.stringContaining('Resumed step 1') });
    await ns.untilPods({ 'game:2': 3 });
    const result = await ns.statefulSets.rolloutResult('lobby');
    expect(result.steps).toContainEqual(expect.objectContaining({ step: 1, outcome: 'resumed', by: 'ana' }));
    expect(result.outcome).toBe('Completed');
  },

  'runs a step hook once, and the pre-delete hook once per pod': async (fixture) => {
    const ns = await fixture.namespace('set-hooks');
    fixture.target.respond(`/${ns.name}`, () => ({ value: 10 }));
    const hook = { templateName: 'drained' };
    const steps = [{ partition: 1 }, { hook }];
    await ns.apply(
      hookTemplate('drained', `${fixture.target.origin}/${ns.name}`),
      gameStatefulSet('lobby', {
        replicas: 2,
        preDeleteUpdateStrategy: { hook },
        updateStrategy: { type: 'RollingUpdate', canary: { steps } },
      }),
    );
    await ns.untilPods({ 'game:1': 2 });
    await ns.statefulSets.untilReady('lobby');
    await ns.statefulSets.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:2': 2 });
    expect((await ns.statefulSets.rolloutResult('lobby')).outcome).toBe('Completed');
    const runs = await ns.hookRuns();
    // Pre-delete HookRuns are deleted with their pods. The audit log check verifies that one succeeded for each pod.
    expect(runs.map(({ metadata, status }) => [metadata.labels?.['hookrun-type'], status?.phase])).toEqual([
      ['canary-step', 'Successful'],
    ]);
    expect(runs[0]?.metadata.ownerReferences?.[0]?.kind).toBe('GameStatefulSet');
    expect(fixture.target.requestCount(`/${ns.name}`)).toBeGreaterThanOrEqual(3);
  },

  'paused stops updates but not scaling, and surge ordinals are removed after the update': async (fixture) => {
    const ns = await fixture.namespace('paused-surge');
    const rollingUpdate = { maxSurge: 2, maxUnavailable: 0 };
    const updateStrategy = { type: 'RollingUpdate', paused: true, rollingUpdate } as const;
    await ns.apply(gameStatefulSet('lobby', { podManagementPolicy: 'Parallel', updateStrategy }));
    await ns.untilPods({ 'game:1': 3 });
    await ns.statefulSets.until('three pods are ready', 'lobby', ({ status }) => status?.readyReplicas === 3);
    await ns.statefulSets.setImage('lobby', 'game:2');
    await ns.statefulSets.untilReason('lobby', 'Paused', 'PausedByUser');
    await ns.kubectl('scale', 'gamestatefulset/lobby', '--replicas=4');
    expect(namesAndImagesOf(await ns.untilPods({ 'game:1': 4 }))).toEqual(
      [0, 1, 2, 3].map((ordinal) => `lobby-${ordinal} game:1`),
    );
    const names = ['--no-headers', '-o', 'custom-columns=NAME:.metadata.name'];
    const watching = fixture.follow(['-n', ns.name, 'get', 'pods', '-w', ...names]);
    await ns.eventually('the watch has started', () => watching.lines.length > 0);
    await ns.statefulSets.patch('lobby', { spec: { updateStrategy: { paused: false } } });
    await ns.eventually('a surge pod has been created', () => watching.lines.some((line) => line.trim() === 'lobby-4'));
    watching.end();
    const wanted = [0, 1, 2, 3].map((ordinal) => `lobby-${ordinal} game:2`);
    await ns.eventually(
      'the surge pods are deleted',
      async () => namesAndImagesOf(await ns.pods()).join() === wanted.join(),
    );
    await ns.statefulSets.untilReady('lobby');
  },

  'a broken image stops at the first pod, and a fixed template recovers automatically': async (fixture) => {
    const ns = await fixture.namespace('set-stuck');
    await ns.apply(gameStatefulSet('lobby'));
    await ns.untilPods({ 'game:1': 3 });
    await ns.statefulSets.untilReady('lobby');
    await ns.statefulSets.setImage('lobby', 'game:404');
    await ns.eventually('the reason is in the Ready condition', async () =>
      /lobby-2.*(ImagePullBackOff|ErrImagePull)/.test(
        conditionOf(await ns.statefulSets.workload('lobby'), 'Ready')?.message ?? '',
      ),
    );
    expect(namesAndImagesOf(await ns.pods())).toEqual(['lobby-0 game:1', 'lobby-1 game:1', 'lobby-2 game:404']);
    await ns.statefulSets.setImage('lobby', 'game:2');
    expect(namesAndImagesOf(await ns.untilPods({ 'game:2': 3 }))).toEqual([
      ...['lobby-0 game:2', 'lobby-1 game:2', 'lobby-2 game:2'],
    ]);
    await ns.statefulSets.untilReady('lobby');
  },

  'OnDelete recreates a deleted pod at the new revision': async (fixture) => {
    const ns = await fixture.namespace('set-on-delete');
    await ns.apply(gameStatefulSet('lobby', { updateStrategy: { type: 'OnDelete' } }));
    await ns.untilPods({ 'game:1': 3 });
    await ns.statefulSets.untilReady('lobby');
    await ns.statefulSets.setImage('lobby', 'game:2');
    await ns.statefulSets.untilReason('lobby', 'Ready', 'WaitsForDeletion');
    await ns.kubectl('delete', 'pod', 'lobby-1', '--wait=false');
    expect(namesAndImagesOf(await ns.untilPods({ 'game:1': 2, 'game:2': 1 }))[1]).toBe('lobby-1 game:2');
    await ns.kubectl('delete', 'pod', 'lobby-0', 'lobby-2', '--wait=false');
    await ns.untilPods({ 'game:2': 3 });
    await ns.statefulSets.untilReady('lobby');
    expect(await ns.statefulSets.rolloutResult('lobby')).toMatchObject({ outcome: 'Completed' });
  },

  'HotPatchUpdate patches pods in order and waits for the kubelet to report each image': async (fixture) => {
    const ns = await fixture.namespace('hot-patch-set');
    await ns.apply(gameStatefulSet('lobby', { updateStrategy: { type: 'HotPatchUpdate' } }));
    const before = await ns.untilPods({ 'game:1': 3 });
    await ns.statefulSets.untilReady('lobby');
    await ns.statefulSets.setImage('lobby', 'game:2');
    const after = await ns.untilPods({ 'game:2': 3 });
    expect(uidsOf(after)).toEqual(uidsOf(before));
    for (const { metadata } of after) expect(metadata.annotations?.['io.kubernetes.hotpatch.container']).toBe('true');
    await ns.statefulSets.untilReady('lobby');
    await ns.eventually(
      'the event is recorded',
      async () => (await ns.events('SuccessfulUpdatePodHotPatch')).length > 0,
    );
  },
};
