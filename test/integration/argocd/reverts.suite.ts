/** A revert takes effect whatever the sync waits for, with no command from a person. */
import { expect, test } from 'vitest';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { type ApplicationOptions, type ArgoCdFixture, createApplication, type TestApplication } from './application.ts';
import { readGuideObjects, WATCHER } from './fixture.ts';
import {
  aConfigMap,
  aLobby,
  annotated,
  aPostSyncHook,
  aReleaseWithMembers,
  aWeb,
  inWave,
  PAUSED_CANARY,
} from './manifests.ts';

const STABLE = { lobby: 'game:1 game:1' };
const CANARY = { lobby: 'game:1 game:2' };

const announced = async (app: TestApplication) => (await app.get('configmap/announced')).data.version;
const withHook = (version: string) => [aLobby(version), aPostSyncHook(version)];
const withLaterWave = (version: string) => [aLobby(version), inWave(1, aConfigMap('announced', { version }))];

export function testReverts(argo: ArgoCdFixture) {
  /** Returns the commit of version 2, whose canary has one pod. */
  async function startCanary(name: string, manifests: (version: string) => object[], options?: ApplicationOptions) {
    const app = await createApplication(argo, name, options);
    await app.isHealthyAt(await app.commit(manifests('1')));
    const bad = await app.commit(manifests('2'));
    await app.hasImages(CANARY);
    return { app, bad };
  }

  testWaits(argo, startCanary);
  testWaves(argo);
  testRetries(startCanary);
  testApplicationForms(startCanary);
  testSyncsThatStay(argo, startCanary);
}

type StartCanary = (
  name: string,
  manifests: (version: string) => object[],
  options?: ApplicationOptions,
) => Promise<{ app: TestApplication; bad: string }>;

async function revertsTo(app: TestApplication, images: Record<string, string>) {
  await app.isHealthyAt(await app.revert());
  await app.hasImages(images);
  expect(await announced(app)).toBe('1');
}

const TIMED = [{ partition: 1 }, { pause: { duration: '1h' } }];

function testWaits(argo: ArgoCdFixture, startCanary: StartCanary) {
  test('a paused canary in a plain application, whose sync ends at once', async () => {
    const { app, bad } = await startCanary('plain', (version) => [
      aLobby(version),
      aConfigMap('announced', { version }),
    ]);
    await app.hasSync(bad, 'Succeeded');
    await app.hasStatus({ health: { status: 'Suspended' } });
    await revertsTo(app, STABLE);
  });

  test.for([
    { name: 'post-sync', manifests: withHook },
    { name: 'later-wave', manifests: withLaterWave },
    { name: 'timed-pause', manifests: (version: string) => [aLobby(version, TIMED), aPostSyncHook(version)] },
  ])('a paused canary that holds the sync open: $name', async ({ name, manifests }) => {
    const { app, bad } = await startCanary(name, manifests);
    await app.hasSync(bad, 'Running');
    expect(await announced(app)).toBe('1');
    await revertsTo(app, STABLE);
  });

  test.for([false, true])('an aborted canary, while Argo CD waits to retry, with refresh: %s', async (refresh) => {
    const syncPolicy = { retry: { limit: 5, refresh, backoff: { duration: '1h', maxDuration: '1h' } } };
    const { app, bad } = await startCanary(`aborted-${refresh}`, withHook, { syncPolicy });
    await app.holdfast('abort', 'gamedeployment/lobby');
    await app.hasSync(bad, 'Running', { retryCount: 1 });
    await revertsTo(app, STABLE);
  });

  test('with `retry.refresh`, a retry takes the revert also where the watcher does not act', async () => {
    const app = await createApplication(argo, 'retry-refresh', { syncPolicy: { automated: null } });
    const sync = (retryStrategy?: object) =>
      app.call('sync', { method: 'POST', body: JSON.stringify({ retryStrategy }) });
    const stable = await app.commit(withHook('1'));
    await app.hasStatus({ sync: { revision: stable } });
    await eventually('the sync starts', () => sync());
    await app.isHealthyAt(stable);
    const bad = await app.commit(withHook('2'));
    await sync({ limit: 100, refresh: true, backoff: { duration: '2s', factor: 1 } });
    await app.hasImages(CANARY);
    await app.holdfast('abort', 'gamedeployment/lobby');
    await app.hasSync(bad, 'Running', { retryCount: expect.any(Number) });
    await revertsTo(app, STABLE);
  });

  test('a Release whose first stage was aborted', async () => {
    const syncPolicy = { retry: { limit: 5, backoff: { duration: '1h', maxDuration: '1h' } } };
    const app = await createApplication(argo, 'aborted-release', { syncPolicy });
    const manifests = (version: string, stage?: object) => [
      ...Object.values(aReleaseWithMembers(version, stage)),
      aPostSyncHook(version),
    ];
    await app.isHealthyAt(await app.commit(manifests('1')));
    const bad = await app.commit(manifests('2', { pause: {} }));
    await app.hasImages({ test: 'game:2', live: 'game:1' });
    await app.holdfast('abort', 'release/shards');
    await app.hasHealth('Release/shards', 'Degraded');
    await app.hasSync(bad, 'Running');
    await revertsTo(app, { test: 'game:1', live: 'game:1' });
  });
}

function testWaves(argo: ArgoCdFixture) {
  test('a canary behind an earlier wave that has completed', async () => {
    const app = await createApplication(argo, 'two-canaries');
    const manifests = (version: string) => [
      aWeb(version, { steps: PAUSED_CANARY }),
      inWave(1, aLobby(version, TIMED)),
      aPostSyncHook(version),
    ];
    await app.isHealthyAt(await app.commit(manifests('1')));
    await app.commit(manifests('2'));
    await app.hasHealth('Deployment/web', 'Suspended');
    await app.holdfast('resume', 'deployment/web');
    await app.hasImages({ web: 'web:2 web:2', ...CANARY });
    await revertsTo(app, { web: 'web:1 web:1', ...STABLE });
  });
}

function testRetries(startCanary: StartCanary) {
  /** The guide's policy, with a shorter backoff. Returns after more retries than Argo CD makes by default. */
  async function keepFailing(name: string) {
    const [{ spec }] = readGuideObjects('Application');
    const retry = { ...spec.syncPolicy.retry, backoff: { maxDuration: '2s' } };
    const { app, bad } = await startCanary(name, withHook, { syncPolicy: { ...spec.syncPolicy, retry } });
    await app.holdfast('abort', 'gamedeployment/lobby');
    await eventually('the sixth retry', async () => (await app.read()).status.operationState.retryCount > 5);
    expect(await announced(app)).toBe('1');
    return { app, bad };
  }

  test("the guide's retries run the PostSync hook of a rollout that recovers late", async () => {
    const { app, bad } = await keepFailing('late-recovery');
    await app.holdfast('retry', 'gamedeployment/lobby');
    await app.hasHealth('GameDeployment/lobby', 'Suspended');
    await app.holdfast('resume', 'gamedeployment/lobby');
    await app.isHealthyAt(bad);
    expect(await announced(app)).toBe('2');
  });

  test("the guide's retries give way to a revert", async () => {
    const { app } = await keepFailing('late-revert');
    await revertsTo(app, STABLE);
  });
}

function testApplicationForms(startCanary: StartCanary) {
  test('an application with several sources', async () => {
    const { app } = await startCanary('sources', withHook, { hasSeveralSources: true });
    await revertsTo(app, STABLE);
  });

  test('an application with manifest-generate-paths, where Argo CD does not sync again by itself', async () => {
    const metadata = { annotations: { 'argocd.argoproj.io/manifest-generate-paths': '.' } };
    const { app, bad } = await startCanary('generate-paths', withHook);
    await app.hasSync(bad, 'Running');
    await app.patch({ metadata });
    await revertsTo(app, STABLE);
  });

  test('a sync that a person has started', async () => {
    const { app } = await startCanary('by-hand', withHook);
    await app.call('operation', { method: 'DELETE' });
    await app.hasStatus({ operationState: { phase: 'Failed' } });
    await app.call('sync', { method: 'POST', body: '{}' });
    await app.hasStatus({
      operationState: { phase: 'Running', syncResult: { resources: [{ hookPhase: 'Running' }] } },
    });
    await revertsTo(app, STABLE);
  });
}

/** kwok never ends this pod. */
const aRunningHook = () =>
  annotated(
    {
      ...{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'migration' } },
      spec: { restartPolicy: 'Never', containers: [{ name: 'migrate', image: 'migrate:1' }] },
    },
    { 'argocd.argoproj.io/hook': 'Sync' },
  );

function testSyncsThatStay(argo: ArgoCdFixture, startCanary: StartCanary) {
  test('an unrelated commit ends no sync, and loses no later wave or PostSync hook', async () => {
    const manifests = (version: string) => [...withHook(version), inWave(1, aConfigMap('later', { version }))];
    const { app, bad } = await startCanary('unrelated', manifests);
    const revision = await app.commit(manifests('2'), { 'README.md': 'The shop' });
    await app.hasStatus({ sync: { status: 'OutOfSync', revision } });
    await app.hasHealth('GameDeployment/lobby', 'Suspended');
    await app.holdfast('resume', 'gamedeployment/lobby');
    await app.hasSync(bad, 'Succeeded');
    expect(await announced(app)).toBe('2');
  });

  test('with ApplyOutOfSyncOnly, only a commit that changes the paused workload ends its sync', async () => {
    const manifests = (version: string, rules = version) => [...withHook(version), aConfigMap('rules', { rules })];
    const syncPolicy = { syncOptions: ['ApplyOutOfSyncOnly=true'] };
    const { app, bad } = await startCanary('changed-only', manifests, { syncPolicy });
    await app.hasHealth('GameDeployment/lobby', 'Suspended');
    const revision = await app.commit(manifests('2', 'edited'));
    await app.hasStatus({ sync: { status: 'OutOfSync', revision } });
    // The watcher would have acted after one refresh.
    for (let count = 0; count < 2; count++) await app.refresh();
    expect((await app.read()).status.operationState).toMatchObject({ phase: 'Running', syncResult: { revision: bad } });
    await app.isHealthyAt(await app.commit(manifests('1')));
    await app.hasImages(STABLE);
    expect(await announced(app)).toBe('1');
  });

  test('a running hook ends first', async () => {
    const { app } = await startCanary('running-hook', (version) => [
      ...withHook(version),
      ...(version === '2' ? [aRunningHook()] : []),
    ]);
    const revision = await app.revert();
    await app.hasStatus({ sync: { status: 'OutOfSync', revision } });
    const succeeded = JSON.stringify({ status: { phase: 'Succeeded' } });
    await app.kubectl('patch', 'pod/migration', '--subresource=status', '--patch', succeeded);
    await app.isHealthyAt(revision);
    await app.hasImages(STABLE);
    expect((await app.get('pod/migration')).status.phase).toBe('Succeeded');
  });

  test("the watcher's account can only refresh an application and end its sync", async () => {
    const { app, bad } = await startCanary('policy', withHook);
    await app.hasSync(bad, 'Running');
    const as = [`--as=system:serviceaccount:argocd:${WATCHER}`, '--namespace=argocd', '--dry-run=server'];
    const patch = (body: object) =>
      commandsFor(argo.stack.env).kubectl(
        'patch',
        'application/policy',
        '--type=merge',
        '-p',
        JSON.stringify(body),
        ...as,
      );
    const terminating = { phase: 'Terminating' };
    expect(await patch({ status: { operationState: terminating } })).toContain('patched');
    for (const refused of [
      { spec: { source: { path: 'other' } } },
      { operation: null },
      { metadata: { labels: { team: 'other' } } },
      { metadata: { annotations: { note: 'other' } } },
      { status: { history: null } },
      { status: { operationState: null } },
      { status: { operationState: { phase: 'Succeeded' } } },
      { status: { operationState: { ...terminating, operation: { sync: { prune: false } } } } },
    ])
      await expect(patch(refused), JSON.stringify(refused)).rejects.toThrow('the watcher may only refresh');
  });
}
