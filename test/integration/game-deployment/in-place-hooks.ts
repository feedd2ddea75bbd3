/** Hooks before and after in-place updates, and per-pod hook commands. These scenarios run for both workload kinds. */
import { expect } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { GameFixture, WorkloadScenarios } from './fixture.ts';
import { type GameNamespace, imageOf } from './game-namespace.ts';
import { gameDeployment, hookTemplate, type ManifestOverrides } from './manifests.ts';

/** The manifest fields that these scenarios override. */
export type HookOverrides = Pick<
  ManifestOverrides,
  'preDeleteUpdateStrategy' | 'preInplaceUpdateStrategy' | 'postInplaceUpdateStrategy' | 'podAnnotations'
>;
export type Step = { partition: number } | { pause: object } | { hook: { templateName: string } };

/** Adapts the scenarios to one workload kind. */
export interface HookTestKind {
  /** The resource name for kubectl. */
  resource: string;
  shortName: string;
  /** Creates a namespace whose methods operate on this kind. */
  createNamespace(fixture: GameFixture, prefix: string): Promise<GameNamespace<GameWorkload>>;
  /** Builds a workload of three pods that are updated in place, one at a time. */
  manifest(hooks: HookOverrides, steps: Step[]): object;
}

export const hook = (templateName: string) => ({ hook: { templateName } });

/**
 * Creates a workload of three pods and the HookTemplates `leave` (pre-update) and `join` (post-update). `setResponse`
 * sets the value that each hook measures. Templates listed in `poll` retry until they succeed.
 */
export async function createLobbyWithHooks(
  ns: GameNamespace<GameWorkload>,
  { manifest }: HookTestKind,
  { steps = [], poll = [], ...hooks }: HookOverrides & { steps?: Step[]; poll?: string[] },
) {
  const { target } = ns.fixture;
  const pathOf = (name: string) => `/${ns.name}/${name}`;
  const setResponse = (name: string, age: number) => target.respond(pathOf(name), () => ({ value: age }));
  for (const name of ['leave', 'join']) {
    setResponse(name, 10);
    const polling = poll.includes(name) ? { interval: '1s', failureLimit: 1_000, successfulLimit: 1 } : {};
    const changes = { args: [{ name: 'ModifiedContainer[0]' }], ...polling };
    await ns.apply(hookTemplate(name, target.origin + pathOf(name), changes));
  }
  await ns.apply(manifest(hooks, steps));
  await ns.untilPods({ 'game:1': 3 });
  await ns.untilReady('lobby');
  return { setResponse, requestCount: (name: string) => target.requestCount(pathOf(name)) };
}

const listMarkAnnotations = async (ns: GameNamespace<GameWorkload>) =>
  (await ns.pods()).flatMap(({ metadata: { annotations = {} } }) =>
    Object.keys(annotations).filter((key) => /^holdfast.dev.(move|updated)$|game-pod-deleting/.test(key)),
  );

const WITH_POST_UPDATE_HOOK: HookOverrides = { postInplaceUpdateStrategy: hook('join') };

/** Waits until the post-update hook of every updated pod has failed and no update is in progress. */
async function untilBlocked(ns: GameNamespace<GameWorkload>): Promise<GameWorkload> {
  const message = await ns.untilReason('lobby', 'Degraded', 'PostInplaceHookFailed');
  expect(message).toMatch(/Pod lobby-\S+: .* \(HookRun postinplace-\S+ ended Failed.*send retry or skip/);
  const blocked = await ns.until(
    'updates in progress have finished',
    'lobby',
    ({ status: { availableReplicas, updatedReplicas, postInplaceHookCondition: hooks = [] } = {} }) =>
      availableReplicas === 3 && hooks.length === updatedReplicas && hooks.every(({ phase }) => phase === 'Failed'),
  );
  expect(blocked.status?.updatedReplicas).toBe(1);
  return blocked;
}

type KindScenarios = Record<string, (fixture: GameFixture, kind: HookTestKind) => Promise<void>>;

const SCENARIOS: KindScenarios = {
  'runs preInplace instead of preDelete before each in-place update, then cleans up': async (fixture, kind) => {
    const ns = await kind.createNamespace(fixture, 'in-place-before');
    const { requestCount } = await createLobbyWithHooks(ns, kind, {
      preDeleteUpdateStrategy: hook('join'),
      preInplaceUpdateStrategy: hook('leave'),
    });
    await ns.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
    expect(requestCount('leave')).toBeGreaterThanOrEqual(3);
    expect(requestCount('join')).toBe(0);
    expect([await ns.hookRuns(), await listMarkAnnotations(ns)]).toEqual([[], []]);
  },

  'a failed post-update hook is reported and blocks further updates until retry': async (fixture, kind) => {
    const ns = await kind.createNamespace(fixture, 'in-place-after');
    const { setResponse, requestCount } = await createLobbyWithHooks(ns, kind, WITH_POST_UPDATE_HOOK);
    setResponse('join', 99);
    await ns.setImage('lobby', 'game:2');
    const updated = (await untilBlocked(ns)).status?.updatedReplicas ?? 0;
    await ns.kubectl('scale', `${kind.resource}/lobby`, '--replicas=4');
    await ns.until('it has scaled out', 'lobby', (lobby) => lobby.status?.availableReplicas === 4);
    expect((await ns.workload('lobby')).status?.updatedReplicas).toBe(updated + 1);
    setResponse('join', 10);
    await ns.signal(ns.rolloutId('lobby'), 'retry', { by: 'ana' });
    await ns.untilPods({ 'game:2': 4 });
    await ns.untilReady('lobby');
    expect((await ns.rolloutResult('lobby')).outcome).toBe('Completed');
    expect(requestCount('join')).toBeGreaterThanOrEqual(3);
    expect(await listMarkAnnotations(ns)).toEqual([]);
    await ns.untilEvent('PostInplaceHookFailed');
  },

  'holdfast abort --pod fails a running hook, and skip --pod skips it': async (fixture, kind) => {
    const ns = await kind.createNamespace(fixture, 'hook-skip-pod');
    const { setResponse } = await createLobbyWithHooks(ns, kind, {
      preInplaceUpdateStrategy: hook('leave'),
      poll: ['leave'],
    });
    setResponse('leave', 99);
    await ns.setImage('lobby', 'game:2');
    const { status } = await ns.until('one pod waits', 'lobby', (lobby) => lobby.status?.waitingReplicas === 1);
    const [{ podName = '' } = {}] = status?.preInplaceHookCondition ?? [];
    const runCommand = (command: string) =>
      fixture.holdfast([command, `${kind.shortName}/lobby`, '-n', ns.name, '--pod', podName]);
    expect(await runCommand('abort')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`of pod ${podName} will be terminated`),
    });
    await ns.untilReason('lobby', 'Degraded', 'GateFailed');
    expect(await runCommand('skip')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`of pod ${podName} will be skipped`),
    });
    await ns.until('that pod is updated', 'lobby', (lobby) => lobby.status?.updatedReplicas === 1);
    setResponse('leave', 10);
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
  },

  'a failed post-update hook blocks updates until skip, even after its pod is replaced': async (fixture, kind) => {
    const ns = await kind.createNamespace(fixture, 'in-place-gone');
    const { setResponse } = await createLobbyWithHooks(ns, kind, WITH_POST_UPDATE_HOOK);
    setResponse('join', 99);
    await ns.setImage('lobby', 'game:2');
    await untilBlocked(ns);
    const updated = (await ns.pods()).filter((pod) => imageOf(pod) === 'game:2').map(({ metadata }) => metadata.name);
    await ns.kubectl('delete', 'pod', ...updated, '--wait=false');
    setResponse('join', 10);
    await ns.until('Degraded reports that the pod is gone', 'lobby', ({ status }) =>
      /, and the pod is gone; send retry or skip/.test(
        status?.conditions?.find(({ type }) => type === 'Degraded')?.message ?? '',
      ),
    );
    const images = { 'game:1': 3 - updated.length, 'game:2': updated.length };
    await ns.untilPods(images);
    expect(await listMarkAnnotations(ns)).toEqual([]);
    await ns.until(
      'the replacements count as updated',
      'lobby',
      ({ status }) => status?.updatedReplicas === updated.length,
    );
    await ns.signal(ns.rolloutId('lobby'), 'skip', { by: 'ana' });
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
    expect((await ns.rolloutResult('lobby')).outcome).toBe('Completed');
  },

  'a canary step completes only after its post-update hooks succeed': async (fixture, kind) => {
    const ns = await kind.createNamespace(fixture, 'in-place-step');
    const steps = [{ partition: 2 }, { pause: {} }, { partition: 0 }];
    const hooks = { postInplaceUpdateStrategy: hook('join'), poll: ['join'], steps };
    const { setResponse, requestCount } = await createLobbyWithHooks(ns, kind, hooks);
    setResponse('join', 99);
    await ns.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:1': 2, 'game:2': 1 });
    const { status } = await ns.until(
      'the status reports the hook as Running',
      'lobby',
      ({ status: { postInplaceHookCondition = [] } = {} }) =>
        postInplaceHookCondition.some(({ phase }) => phase === 'Running'),
    );
    const before = requestCount('join');
    await ns.eventually('the hook has polled several more times', () => requestCount('join') > before + 2);
    const later = (await ns.workload('lobby')).status;
    expect([status?.currentStepIndex, later?.currentStepIndex]).toEqual([0, 0]);
    setResponse('join', 10);
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    expect(await listMarkAnnotations(ns)).toEqual([]);
    await ns.signal(ns.rolloutId('lobby'), 'resume', { by: 'ana' });
    await ns.untilPods({ 'game:2': 3 });
    expect((await ns.rolloutResult('lobby')).outcome).toBe('Completed');
  },

  'a pod that is drained for an aborted update gets its post-update hook': async (fixture, kind) => {
    const ns = await kind.createNamespace(fixture, 'in-place-restore');
    const hooks = { ...WITH_POST_UPDATE_HOOK, preInplaceUpdateStrategy: hook('leave'), poll: ['leave'] };
    const { setResponse, requestCount } = await createLobbyWithHooks(ns, kind, hooks);
    setResponse('leave', 99);
    await ns.setImage('lobby', 'game:2');
    await ns.eventually('a pod is draining', () => requestCount('leave') > 0);
    await ns.signal(ns.rolloutId('lobby'), 'abort', { by: 'ana' });
    await ns.eventually('the marks are gone', async () => (await listMarkAnnotations(ns)).length === 0);
    expect([requestCount('join'), (await ns.pods()).map(imageOf)]).toEqual([1, ['game:1', 'game:1', 'game:1']]);
  },

  'a hook step waits for a canary that was deleted during the pause': async (fixture, kind) => {
    const ns = await kind.createNamespace(fixture, 'hook-canary');
    const steps = [{ partition: 2 }, { pause: {} }, hook('check'), { pause: {} }];
    const path = `/${ns.name}/check`;
    fixture.target.respond(path, () => ({ value: 10 }));
    await ns.apply(hookTemplate('check', fixture.target.origin + path));
    await createLobbyWithHooks(ns, kind, { steps, podAnnotations: { 'holdfast.dev/kwok-restart-delay': '2s' } });
    await ns.setImage('lobby', 'game:2');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    const findCanary = async () => (await ns.pods()).find((pod) => imageOf(pod) === 'game:2');
    await ns.kubectl('delete', 'pod', (await findCanary())!.metadata.name, '--wait=false');
    await ns.untilPods({ 'game:1': 3 });
    await ns.signal(ns.rolloutId('lobby'), 'resume', { by: 'ana' });
    await ns.eventually('the hook has run', () => fixture.target.requestCount(path) > 0);
    expect((await findCanary())?.status?.conditions).toContainEqual(
      expect.objectContaining({ type: 'Ready', status: 'True' }),
    );
  },
};

/** Binds the scenarios to a workload kind. */
export const buildInPlaceHookScenarios = (kind: HookTestKind): WorkloadScenarios =>
  Object.fromEntries(Object.entries(SCENARIOS).map(([title, run]) => [title, (fixture) => run(fixture, kind)]));

export const inPlaceHooks = buildInPlaceHookScenarios({
  resource: 'gamedeployment',
  shortName: 'gd',
  createNamespace: async (fixture, prefix) =>
    (await fixture.namespace(prefix)) as unknown as GameNamespace<GameWorkload>,
  manifest: (hooks, steps) =>
    gameDeployment('lobby', {
      replicas: 3,
      ...hooks,
      updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1, canary: { steps } },
    }),
});
