/** The pre-delete hook on every path that deletes or updates a pod. */
import { expect } from 'vitest';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { WorkloadScenarios } from './fixture.ts';
import type { GameNamespace } from './game-namespace.ts';
import { uidsOf } from './game-namespace.ts';
import { gameDeployment, hookTemplate, type ManifestOverrides } from './manifests.ts';

const PRE_DELETE_HOOK = { preDeleteUpdateStrategy: { hook: { templateName: 'drained' } } };

const MARK_ANNOTATIONS = ['holdfast.dev/move', 'io.tencent.bcs.dev/game-pod-deleting'];

const isUnmarked = ({ metadata: { annotations = {} } }: Pod): boolean =>
  MARK_ANNOTATIONS.every((mark) => !(mark in annotations));

const phasesOf = (runs: HookRun[]): string[] => runs.map(({ status }) => status?.phase ?? 'Pending').sort();

/** Creates three pods with a pre-delete hook, which fails until `setResponse` sets a value below 30. */
async function createLobby(ns: GameNamespace, overrides: ManifestOverrides = {}, metric: Record<string, unknown> = {}) {
  const { target } = ns.fixture;
  const path = `/${ns.name}`;
  const setResponse = (age: number) => target.respond(path, () => ({ value: age }));
  setResponse(99);
  await ns.apply(hookTemplate('drained', target.origin + path, metric));
  await ns.apply(gameDeployment('lobby', { replicas: 3, ...PRE_DELETE_HOOK, ...overrides }));
  await ns.untilPods({ 'game:1': 3 });
  await ns.untilReady('lobby');
  return { setResponse, requestCount: () => target.requestCount(path) };
}

export const preDeleteHooks: WorkloadScenarios = {
  'a failed hook is reported and blocks scale-in until retry': async (fixture) => {
    const ns = await fixture.namespace('hook-scale-in');
    const { setResponse } = await createLobby(ns);
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=2');
    const message = await ns.untilReason('lobby', 'Degraded', 'GateFailed');
    expect(message).toMatch(/Pod lobby-\S+: .* \(HookRun predelete-\S+ ended Failed.*send retry or skip/);
    await ns.untilReason('lobby', 'Ready', 'GateFailed');
    expect(await ns.pods()).toHaveLength(3);
    const { status } = await ns.workload('lobby');
    expect(status?.preDeleteHookCondition).toEqual([expect.objectContaining({ phase: 'Failed' })]);
    const chosen = status?.preDeleteHookCondition?.[0]?.podName;
    setResponse(10);
    await ns.signal(ns.workloadId('lobby'), 'retry', { by: 'ana' });
    const remaining = await ns.untilPods({ 'game:1': 2 });
    expect(remaining.map(({ metadata }) => metadata.name)).not.toContain(chosen);
    await ns.untilReady('lobby');
    await ns.untilEvent('GateFailed');
  },

  'a hook that runs out of tries keeps the pod, unless exhaustedResult lets it go': async (fixture) => {
    const ns = await fixture.namespace('hook-tries');
    const tries = { count: 3, interval: '100ms', successfulLimit: 1 };
    const { requestCount } = await createLobby(ns, {}, tries);
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=2');
    expect(await ns.untilReason('lobby', 'Degraded', 'GateFailed')).toContain('ended Inconclusive');
    expect([requestCount(), (await ns.pods()).length]).toEqual([3, 3]);
    const url = `${fixture.target.origin}/${ns.name}`;
    await ns.apply(hookTemplate('drained', url, { ...tries, exhaustedResult: 'Successful' }));
    await ns.signal(ns.workloadId('lobby'), 'retry', { by: 'ana' });
    await ns.untilPods({ 'game:1': 2 });
  },

  'skip allows deleting a pod whose hook failed': async (fixture) => {
    const ns = await fixture.namespace('hook-skip');
    await createLobby(ns);
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=2');
    await ns.untilReason('lobby', 'Degraded', 'GateFailed');
    await ns.signal(ns.workloadId('lobby'), 'skip', { by: 'ana' });
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
  },

  'a pod in a crash loop is replaced although it cannot answer its hook': async (fixture) => {
    const ns = await fixture.namespace('hook-crash');
    const updateStrategy = { type: 'RollingUpdate' as const, maxUnavailable: 1, maxSurge: 0 };
    await createLobby(ns, { updateStrategy }, { consecutiveErrorLimit: 0 });
    fixture.target.respond(`/${ns.name}`, () => ({ status: 503 }));
    await ns.setImage('lobby', 'game:2');
    await ns.untilReason('lobby', 'Degraded', 'GateFailed');
    const { metadata, status } = (await ns.pods()).find((pod) => !isUnmarked(pod))!;
    // kwok runs no container, so this reports a crash loop as a kubelet would.
    const crashed = { ready: false, restartCount: 3, state: { waiting: { reason: 'CrashLoopBackOff' } } };
    const patch = { status: { containerStatuses: [{ ...status?.containerStatuses?.[0], ...crashed }] } };
    await ns.kubectl(
      'patch',
      `pod/${metadata.name}`,
      '--subresource=status',
      '--type=merge',
      `--patch=${JSON.stringify(patch)}`,
    );
    const pods = await ns.untilPods({ 'game:1': 2, 'game:2': 1 });
    expect(uidsOf(pods)).not.toContain(metadata.uid);
  },

  'retry: true in the spec reruns failed hooks once': async (fixture) => {
    const ns = await fixture.namespace('hook-spec-retry');
    const { setResponse } = await createLobby(ns);
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=2');
    await ns.untilReason('lobby', 'Degraded', 'GateFailed');
    setResponse(10);
    await ns.patch('lobby', { spec: { preDeleteUpdateStrategy: { retry: true } } });
    await ns.untilPods({ 'game:1': 2 });
    expect((await ns.workload('lobby')).spec.preDeleteUpdateStrategy?.retry).toBe(true);
  },

  'runs the hook of each pod before updating it in place': async (fixture) => {
    const ns = await fixture.namespace('hook-in-place');
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };
    const { setResponse, requestCount } = await createLobby(ns, { updateStrategy });
    const uids = uidsOf(await ns.pods());
    await ns.setImage('lobby', 'game:2');
    await ns.untilReason('lobby', 'Degraded', 'GateFailed');
    await ns.untilPods({ 'game:1': 3 });
    expect(requestCount()).toBe(1);
    setResponse(10);
    await ns.signal(ns.rolloutId('lobby'), 'retry', { by: 'ana' });
    expect(uidsOf(await ns.untilPods({ 'game:2': 3 }))).toEqual(uids);
    await ns.untilReady('lobby');
    const marks = (await ns.pods()).map(({ metadata }) => metadata.annotations?.['holdfast.dev/move']);
    expect(marks).toEqual([undefined, undefined, undefined]);
    expect(
      (await ns.pods()).map(({ metadata }) => metadata.annotations?.['io.tencent.bcs.dev/game-pod-deleting']),
    ).toEqual([undefined, undefined, undefined]);
    // Successful HookRuns are deleted after use. The failed one is kept for debugging.
    expect(phasesOf(await ns.hookRuns())).toEqual(['Failed']);
    expect(requestCount()).toBeGreaterThanOrEqual(4);
  },

  'runs the hook of each pod before recreating it': async (fixture) => {
    const ns = await fixture.namespace('hook-rolling');
    const { setResponse, requestCount } = await createLobby(ns);
    setResponse(10);
    const before = uidsOf(await ns.pods());
    await ns.setImage('lobby', 'game:2');
    const after = uidsOf(await ns.untilPods({ 'game:2': 3 }));
    expect(after.filter((uid) => before.includes(uid))).toEqual([]);
    await ns.untilReady('lobby');
    expect(await ns.hookRuns()).toEqual([]);
    expect(requestCount()).toBeGreaterThanOrEqual(3);
    await ns.eventually('the events are recorded', async () => {
      const reasons = (await ns.events()).map(({ reason }) => reason);
      return reasons.includes('HookAsked') && reasons.includes('SuccessfulUpdatePodReCreate');
    });
  },

  'scale-out unmarks a pod that waits for its hook and stops its HookRun': async (fixture) => {
    const ns = await fixture.namespace('hook-cancel');
    await createLobby(ns, {}, { interval: '1s', failureLimit: 1_000, successfulLimit: 1 });
    const uids = uidsOf(await ns.pods());
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=2');
    await ns.until('one pod waits for its pre-delete hook', 'lobby', ({ status }) => status?.waitingReplicas === 1);
    await ns.eventually('the HookRun runs', async () => phasesOf(await ns.hookRuns())[0] === 'Running');
    const marked = (await ns.pods()).filter(
      ({ metadata }) => metadata.annotations?.['io.tencent.bcs.dev/game-pod-deleting'] === 'true',
    );
    expect(marked).toHaveLength(1);
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    await ns.untilReady('lobby');
    // A pod that waits for its hook is still available, so the workload can be Ready before the mark is removed.
    await ns.eventually('no pod is marked', async () => (await ns.pods()).every(isUnmarked));
    expect(uidsOf(await ns.pods())).toEqual(uids);
    await ns.eventually('no HookRun runs', async () => !phasesOf(await ns.hookRuns()).includes('Running'));
  },

  'reruns a hook that succeeded while the workload was suspended': async (fixture) => {
    const ns = await fixture.namespace('hook-suspend');
    const { setResponse, requestCount } = await createLobby(
      ns,
      {},
      { interval: '1s', failureLimit: 1_000, successfulLimit: 1 },
    );
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=2');
    await ns.until('one pod waits for its pre-delete hook', 'lobby', ({ status }) => status?.waitingReplicas === 1);
    await ns.kubectl('annotate', 'gamedeployment', 'lobby', 'holdfast.dev/suspend=true');
    await ns.untilReason('lobby', 'Ready', 'Suspended');
    setResponse(10);
    await ns.eventually('the mark and the HookRun are removed', async () => {
      const marks = (await ns.pods()).map(({ metadata }) => metadata.annotations?.['holdfast.dev/move']);
      return marks.every((mark) => mark === undefined) && (await ns.hookRuns()).length === 0;
    });
    expect(await ns.pods()).toHaveLength(3);
    setResponse(99);
    const before = requestCount();
    await ns.kubectl('annotate', 'gamedeployment', 'lobby', 'holdfast.dev/suspend-');
    await ns.eventually('the hook runs again', () => requestCount() > before);
    expect(await ns.pods()).toHaveLength(3);
    setResponse(10);
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
  },
};
