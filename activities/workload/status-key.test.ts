import { expect, it } from 'vitest';
import { computeStatusKey } from '../../core/workload/plan/wave.ts';
import { reportDigest } from '../../core/workload/report-digest.ts';
import { newWorkloadState } from '../../core/workload/state.ts';
import { PLAYERS_LABEL } from '../../crds/api.ts';
import type { HookPhase } from '../../crds/hook-phase.ts';
import { anAttempt, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { hashTriggerAnnotations } from './observation.ts';
import { observe, observeOnce } from './observe.ts';
import type { ObserveRequest, WorkloadObservation } from './types.ts';

useTestClock('skipping');

const API_VERSION = 'tkex.tencent.com/v1alpha1';

/** A pod that waits for a newly created HookRun before its in-place update. */
function podWaitingForHook() {
  const fixture = new PodActivityFixture({
    ...{ replicas: 1, updateStrategy: { type: 'InplaceUpdate' } },
    preInplaceUpdateStrategy: { hook: { templateName: 'drain' } },
  });
  const template = { apiVersion: API_VERSION, kind: 'HookTemplate', spec: { metrics: [] } };
  fixture.cluster.put('hooktemplates', { ...template, metadata: { name: 'drain', namespace: 'default' } });
  const mark = JSON.stringify({ kind: 'update', gate: 'preinplace', attempt: '1', hookRun: 'run' });
  const pod = fixture.adopt(aPod('r1', 'lobby-a').annotated({ 'holdfast.dev/move': mark }).build());
  const labels = { 'hookrun-type': 'pre-inplace-step', 'holdfast.dev/pod-uid': pod.metadata.uid ?? '' };
  const metadata = {
    ...{ name: 'run', namespace: 'default', creationTimestamp: iso(NOW), ownerReferences: [fixture.owner] },
    labels: { ...labels, 'holdfast.dev/attempt': '1' },
  };
  const putRun = (status: { phase?: HookPhase }) =>
    fixture.cluster.put('hookruns', {
      apiVersion: API_VERSION,
      kind: 'HookRun',
      spec: { metrics: [] },
      metadata,
      status,
    });
  putRun({});
  const handled = { generation: 1, triggers: hashTriggerAnnotations(fixture.workload) };
  const runObserve = (changes: Partial<ObserveRequest>): Promise<WorkloadObservation> =>
    observe(fixture.ports, fixture.observeRequest({ handled, ...changes }), anAttempt());
  return { runObserve, putRun };
}

it('returns from observe when a HookRun starts, even if nothing else changed', async () => {
  const { runObserve, putRun } = podWaitingForHook();
  const pending = await runObserve({ shown: { key: '', againAtMs: 0 } });
  const next = runObserve({ shown: { key: computeStatusKey(pending), againAtMs: 0 } });
  putRun({ phase: 'Running' });
  const running = await next;
  expect(running.hooks).not.toBe(pending.hooks);
  expect({ ...running, hooks: '', fence: {} }).toEqual({ ...pending, hooks: '', fence: {} });
});

// Otherwise the workflow skips the write, and each observation returns at once because the status is out of date.
it("changes the workflow's key and digest when another server falls silent", async () => {
  const fixture = new PodActivityFixture({ replicas: 1, players: { protocol: 'A2S', port: 27015 } });
  const context = fixture.context({ allowance: { revision: 'r2', partition: 1, paused: true } });
  const pod = aPod('r1', 'lobby-a').build();
  pod.metadata.labels![PLAYERS_LABEL] = 'silent';
  fixture.adopt(pod);
  const unseen = await observeOnce(fixture.ports, fixture.observeRequest({ context }), anAttempt().signal);
  const before = { ...unseen, unseen: undefined };
  expect(computeStatusKey(unseen)).toMatch(/--pod lobby-a -n \S+ --force/);
  const state = newWorkloadState();
  expect(reportDigest(state, unseen, false)).not.toBe(reportDigest(state, before, false));
});
