/**
 * The dashboard's queries and the alert rules, on a Prometheus that scrapes two real controllers. The tests depend on
 * their order: the installation is healthy at first, and then breaks.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { nightly } from '../../support/fixtures/backup-schedules.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { gameDeployment } from '../game-deployment/manifests.ts';
import { aMember, aRelease, ringStage } from '../release/fixture.ts';
import { createBackedUpVms } from './backups.ts';
import { callPrometheus, listNamespaces, PANELS, readPanel, runQuery, type Variables } from './grafana.ts';
import { type ChartPrometheus, startChartPrometheus } from './prometheus.ts';

const DAY_MS = 86_400_000;
const TAKEN_AT_MS = { db: Date.now() - DAY_MS, archive: Date.now() - 400 * DAY_MS };
/** Half a year away, so that it does not become due during the tests. */
const YEARLY = `0 0 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *`;

let plane: ControlPlane;
let prometheus: ChartPrometheus;

const read = (title: string, variables?: Variables) => readPanel(prometheus.url, title, variables);
const shown = (title: string, variables?: Variables) => expect.poll(() => read(title, variables), { message: title });
const legends = (title: string, variables?: Variables) =>
  expect.poll(async () => Object.keys(await read(title, variables)).sort(), { message: title });

const applyIn = (namespace: string, object: object) =>
  plane.exec('kubectl', ['apply', `--namespace=${namespace}`, '--filename=-'], object);
const applySchedule = (name: string, spec: object) =>
  plane.apply({ ...nightly({ cron: YEARLY, ...spec }), metadata: { name } });
const untilReady = (namespace: string, object: string) =>
  plane.kubectl('wait', object, `--namespace=${namespace}`, '--for=condition=Ready', `--timeout=${HANG_LIMIT_MS}ms`);
const claim = (id: string) => plane.holdfast('claim', 'gd/match', `--id=${id}`, '--namespace=matches');

/** Updates 2 of 5 pods, and pauses. */
async function startCanary(name: string, kind: string, pause: { duration?: number }) {
  const overrides = {
    updateStrategy: { type: 'InplaceUpdate' as const, canary: { steps: [{ partition: 3 }, { pause }] } },
    ...(kind === 'GameStatefulSet' && { serviceName: name }),
  };
  const manifest = (image: string) => ({ ...gameDeployment(name, { ...overrides, image }), kind });
  await applyIn('games', manifest('game:1'));
  await untilReady('games', `${kind}/${name}`);
  await applyIn('games', manifest('game:2'));
}

async function listRules() {
  type Rule = { name: string; query: string; health: string; state: string };
  const { groups } = await callPrometheus<{ groups: { rules: Rule[] }[] }>(prometheus.url, 'rules');
  return groups.flatMap(({ rules }) => rules);
}

/** Includes the pending ones. alerts.full.test.ts checks when they fire. */
const activeAlerts = () =>
  expect.poll(async () => (await listRules()).flatMap(({ name, state }) => (state === 'inactive' ? [] : name)).sort());

async function listEmptyQueries() {
  const queries = PANELS.flatMap(({ title, targets }) => targets.map(({ refId, expr }) => ({ title, refId, expr })));
  const results = await Promise.all(queries.map(({ expr }) => runQuery(prometheus.url, expr)));
  return queries.filter((_, index) => results[index]!.length === 0).map(({ title, refId }) => `${title} ${refId}`);
}

beforeAll(async () => {
  plane = await startControlPlane();
  [prometheus] = await Promise.all([startChartPrometheus(plane.stack), plane.startController()]);
  prometheus.scrape(plane.controllers.map(({ url }) => url));
  for (const name of ['games', 'matches']) await plane.kubectl('create', 'namespace', name);
  await applyIn('matches', gameDeployment('match', { replicas: 2, fleet: { maxPods: 3 } }));
  await applyIn('games', aRelease('shards', '1', [ringStage('test')]));
  await applyIn('games', aMember('shard', { release: 'shards', ring: 'test', version: '1' }));
  await Promise.all([
    startCanary('lobby', 'GameDeployment', { duration: 3600 }),
    startCanary('world', 'GameStatefulSet', { duration: 3600 }),
    createBackedUpVms(plane, TAKEN_AT_MS),
    untilReady('matches', 'gamedeployment/match'),
  ]);
  await applySchedule('yearly', { selector: { matchLabels: { app: 'db' } } });
  await plane.waitFor('computebackupschedule/yearly', 'Ready');
  // A counter's rate needs a sample from before the claim.
  await eventually('both replicas are scraped', () => runQuery(prometheus.url, 'holdfast_fleet_claims_total'), {
    until: ({ length }) => length === 2,
  });
  await claim('first');
});
afterAll(() => plane?.stop());

test('the rollouts count each pod and workload once', async () => {
  await shown('Pods left to update').toEqual({ 'GameDeployment games/lobby': 3, 'GameStatefulSet games/world': 3 });
  await shown('Workloads that are not Ready').toEqual({ PausedByCanaryPauseStep: 2 });
  await shown('Members of Releases').toEqual({ waiting: 0, updating: 0, updated: 1, failed: 0 });
});

test('the fleet shows its claim', async () => {
  await shown('Free and claimed pods').toEqual({ 'matches/match free': 2, 'matches/match claimed': 1 });
  await shown('Claims per minute').toMatchObject({ new: expect.toSatisfy((rate) => rate > 0), failed: 0 });
  await shown('Time without a free pod', { rateInterval: '10s' }).toEqual({ 'matches/match': 0 });
});

test('the backups show their age', async () => {
  const ageOf = (atMs: number) => expect.toSatisfy((age) => Math.abs(age - (Date.now() - atMs) / 1000) < 60);
  const { db, archive } = TAKEN_AT_MS;
  await shown('Newest good backup').toEqual({ 'default db': ageOf(db), 'default archive': ageOf(archive) });
  await shown('Backups by phase').toEqual({ Completed: 2 });
});

test('the controller shows its work, and the memory of no other program', async () => {
  await legends('Memory').toEqual(plane.controllers.map(({ url }, index) => `holdfast-${index} ${new URL(url).host}`));
  await legends('Pod writes').toContain('done');
  await legends('Reconcile requests').toContain('sent');
});

test('a healthy installation needs nobody, although rollouts are under way', async () => {
  for (const title of ['Failures', 'Decisions', 'Empty fleets', 'Backup problems'])
    await shown(title).toEqual({ value: 0 });
  for (const title of ['Leaders', 'Temporal']) await shown(title).toEqual({ value: 1 });
  for (const title of ['Needs attention', 'Firing alerts', 'Problems with backups']) await shown(title).toEqual({});
  await activeAlerts().toEqual([]);
  await expect.poll(async () => new Set((await listRules()).map(({ health }) => health))).toEqual(new Set(['ok']));
});

test('a controller exports every metric of the rules and panels', async () => {
  // Unlike a query, this also finds a metric that has no series yet.
  const exported = await callPrometheus<object>(prometheus.url, 'metadata');
  const queries = [
    ...(await listRules()).map(({ query }) => query),
    ...PANELS.flatMap(({ targets }) => targets.map(({ expr }) => expr)),
  ];
  const names = queries.flatMap((query) => query.match(/\b(holdfast|bkbcs|process)_\w+/g) ?? []);
  // The allocator is a process of its own.
  const own = names.filter((name) => !name.startsWith('holdfast_allocator_'));
  expect(Object.keys(exported)).toEqual(expect.arrayContaining(own));
});

test('the first row names what needs attention', async () => {
  const neverReady = { 'holdfast.dev/kwok-ready-delay': '1h' };
  await applyIn('games', gameDeployment('chat', { progressDeadlineSeconds: 1, podAnnotations: neverReady }));
  await startCanary('shop', 'GameDeployment', {});
  await claim('second');
  await claim('third');
  await applySchedule('yearly', {});
  await applySchedule('broken', { cron: '0 25 * * *' });
  await applyIn('games', {
    apiVersion: nightly().apiVersion,
    kind: 'ComputeBackupRepository',
    metadata: { name: 'locked' },
    spec: { url: 's3:http://127.0.0.1:1/unused', secretName: 'missing' },
  });

  await legends('Needs attention').toEqual([
    'GameDeployment games chat ProgressDeadlineExceeded',
    'GameDeployment games shop PausedByCanaryPauseStep',
  ]);
  await legends('Problems with backups').toEqual([
    'Repository failed games locked',
    'Schedule stalled default broken',
    'VM backup overdue default archive',
  ]);
  for (const [title, value] of Object.entries({ Failures: 1, Decisions: 1, 'Empty fleets': 1, 'Backup problems': 3 }))
    await shown(title).toEqual({ value });
  await shown('Time without a free pod', { rateInterval: '10s' }).toEqual({ 'matches/match': expect.closeTo(1, 1) });
  await legends('Firing alerts').toContain('HoldfastDeadlineExceeded warning games chat');
  await activeAlerts().toEqual([
    'HoldfastBackupOverdue',
    'HoldfastBackupRepositoryFailed',
    'HoldfastBackupScheduleStalled',
    'HoldfastDeadlineExceeded',
    'HoldfastNoFreePod',
  ]);
});

test('the namespace filter hides the objects of other namespaces, but not the controller', async () => {
  expect(await listNamespaces(prometheus.url)).toEqual(['default', 'games', 'matches']);
  const titles = await Promise.all(
    PANELS.map(async ({ title }) => {
      const values = await read(title, { namespaces: ['other', 'another'] });
      return Object.keys(values).length === 0 || values.value === 0 ? [] : [title];
    }),
  );
  const unfiltered = ['Leaders', 'Temporal', 'Backups by phase', 'Pod writes', 'Reconcile requests', 'Memory'];
  expect(unfiltered).toEqual(expect.arrayContaining(titles.flat()));
  for (const title of unfiltered) await legends(title, { namespaces: ['other'] }).not.toEqual([]);
  await shown('Backup problems', { namespaces: ['games', 'matches'] }).toEqual({ value: 1 });
  await shown('Empty fleets', { namespaces: ['games', 'matches'] }).toEqual({ value: 1 });
});

test('every query has series', async () => {
  await expect.poll(listEmptyQueries).toEqual([]);
});

test('the first row also names a Release', async () => {
  await applyIn('games', aMember('realm', { release: 'realms', ring: 'test', version: '1' }));
  await applyIn('games', aRelease('realms', '1', [ringStage('test', { pause: {} })]));
  await untilReady('games', 'gamedeployment/realm');
  await applyIn('games', aMember('realm', { release: 'realms', ring: 'test', version: '2' }));
  await applyIn('games', aRelease('realms', '2', [ringStage('test', { pause: {} })]));
  await legends('Needs attention').toContain('Release games realms PausedByStage');
  await plane.kubectl('delete', 'gamedeployment/realm', 'release/realms', '--namespace=games');
});

test('without Temporal, the first row says so', async () => {
  const temporal = plane.stack.process('temporal');
  await temporal.kill();
  // At rest, a controller rarely checks Temporal.
  await applyIn('games', gameDeployment('new'));
  await shown('Temporal').toEqual({ value: 0 });
  await activeAlerts().toContain('HoldfastWithoutTemporal');
  await temporal.start();
});

test('without a controller, the first row gives no all-clear', async () => {
  await Promise.all(plane.controllers.map((controller) => controller.kill()));
  await shown('Leaders').toEqual({ value: 0 });
  await shown('Failures').toEqual({});
  await activeAlerts().toContain('HoldfastNoLeader');
});

test('in the small mode, the first row stays the same, and the other panels show totals', async () => {
  await plane.kubectl('delete', 'gamedeployment/new', '--namespace=games');
  await plane.startController({ HOLDFAST_METRICS_MODE: 'small' });
  prometheus.scrape([plane.controllers.at(-1)!.url]);
  for (const [title, value] of Object.entries({ Failures: 1, Decisions: 1, 'Empty fleets': 1, 'Backup problems': 3 }))
    await shown(title).toEqual({ value });
  await shown('Members of Releases').toMatchObject({ updated: 1 });
  await shown('Pods left to update').toEqual({
    'GameDeployment holdfast-system/': 6,
    'GameStatefulSet holdfast-system/': 3,
  });
});
