/** Spec edits during a canary. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { conditionOf, uidsOf } from './game-namespace.ts';
import { createPausedCanary } from './pauses.ts';

export const rollouts: WorkloadScenarios = {
  'a third revision supersedes the canary, starts at step 0 and updates the canary pod first': async (fixture) => {
    const ns = await fixture.namespace('third');
    await createPausedCanary(ns);
    const { status } = await ns.workload('lobby');
    const canaryPod = (await ns.pods()).find(({ spec }) => spec.containers[0]?.image === 'game:2');
    await ns.setImage('lobby', 'game:3');
    const pods = await ns.untilPods({ 'game:1': 2, 'game:3': 1 });
    const moved = pods.find(({ spec }) => spec.containers[0]?.image === 'game:3');
    expect(moved?.metadata.uid).toBe(canaryPod?.metadata.uid);
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    const { metadata } = await ns.revision(status?.updateRevision ?? '');
    expect(JSON.parse(metadata.annotations?.['holdfast.dev/rollout'] ?? '{}')).toMatchObject({
      outcome: 'Superseded',
    });
    const revision = (await ns.workload('lobby')).status?.updateRevision;
    await ns.signal(ns.rolloutId('lobby'), 'resume', { revision });
    await ns.untilPods({ 'game:3': 3 });
    expect(await ns.rolloutResult('lobby')).toMatchObject({
      outcome: 'Completed',
      fromRevision: status?.currentRevision,
    });
  },

  'restoring the old template during a canary rolls back in place without steps': async (fixture) => {
    const ns = await fixture.namespace('rollback');
    await createPausedCanary(ns);
    const uids = uidsOf(await ns.pods());
    const { status } = await ns.workload('lobby');
    await ns.setImage('lobby', 'game:1');
    expect(uidsOf(await ns.untilPods({ 'game:1': 3 }))).toEqual(uids);
    const after = await ns.untilReady('lobby');
    expect(after.status).toMatchObject({
      updateRevision: status?.currentRevision,
      currentRevision: status?.currentRevision,
    });
    const result = await ns.rolloutResult('lobby');
    expect(result.toRevision).toBe(status?.currentRevision);
    expect(result.steps.filter(({ what }) => what.startsWith('pause'))).toEqual([]);
    const { metadata } = await ns.revision(status?.updateRevision ?? '');
    expect(JSON.parse(metadata.annotations?.['holdfast.dev/rollout'] ?? '{}')).toMatchObject({
      outcome: 'RolledBack',
    });
  },

  'continues at the first changed step when steps are edited during a pause': async (fixture) => {
    const ns = await fixture.namespace('edited');
    await createPausedCanary(ns, [{ partition: 2 }, { pause: {} }, { partition: 1 }, { pause: {} }]);
    const steps = [{ partition: 2 }, { partition: 1 }, { pause: {} }];
    await ns.patch('lobby', { spec: { updateStrategy: { canary: { steps } } } });
    await ns.untilPods({ 'game:1': 1, 'game:2': 2 });
    const { status } = await ns.until(
      'it is paused at step 2',
      'lobby',
      (workload) => workload.status?.currentStepIndex === 2 && conditionOf(workload, 'Paused')?.status === 'True',
    );
    expect(status?.pauseConditions).toHaveLength(1);
    await ns.patch('lobby', { spec: { updateStrategy: { canary: { steps: [...steps, { pause: {} }] } } } });
    const edited = await ns.until(
      'the rollout has observed the edit',
      'lobby',
      (workload) => workload.status?.currentStepHash !== status?.currentStepHash,
    );
    expect(edited.status).toMatchObject({ currentStepIndex: 2, pauseConditions: status?.pauseConditions });
    await ns.signal(ns.rolloutId('lobby'), 'resume', { step: 2 });
    await ns.until(
      'it is paused at step 3',
      'lobby',
      (workload) => workload.status?.currentStepIndex === 3 && conditionOf(workload, 'Paused')?.status === 'True',
    );
    await ns.signal(ns.rolloutId('lobby'), 'resume', { step: 3 });
    await ns.untilPods({ 'game:2': 3 });
    expect((await ns.rolloutResult('lobby')).outcome).toBe('Completed');
  },

  'all rollouts of a workload share one workflow id': async (fixture) => {
    const ns = await fixture.namespace('runs');
    await createPausedCanary(ns);
    await ns.signal(ns.rolloutId('lobby'), 'promote');
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:3');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    // Temporal's visibility store is eventually consistent.
    const untilListed = (count: number, query: string) =>
      ns.eventually(`${count} workflows match ${query}`, async () => {
        const { stdout } = await fixture.temporal(['workflow', 'list', '-o', 'json', '-q', query]);
        return JSON.parse(stdout).length === count;
      });
    await untilListed(2, `WorkflowId = '${ns.rolloutId('lobby')}'`);
    await untilListed(1, `HoldfastPaused = true AND HoldfastWorkload = '${ns.workloadId('lobby')}'`);
  },
};
