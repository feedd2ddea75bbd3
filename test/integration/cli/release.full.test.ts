/** The CLI on a Release and on its members. The tests follow one another through three versions. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ReleaseHistory } from '../../../apps/client/release/history.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { getHealth } from '../argocd/argocd.ts';
import { type Account, createAccount } from '../commands/accounts.ts';
import { runKstatus } from '../kstatus/kstatus.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';

const MEMBERS = ['gamedeployment/lobby', 'deployment/web'];

let installation: Installation;
let controller: ControllerProcess & { url: string };
let operator: Account;

/** Returns the exit code and the output, on one line. */
async function holdfast(line: string): Promise<string> {
  const { code, stdout, stderr } = await installation.holdfast(line.split(' '));
  return `${code}: ${stdout}${stderr}`.replace(/\s+/g, ' ').trim();
}

const apply = (object: object): Promise<string> => installation.kubectl(['apply', '-f', '-'], object);

async function applyMembers(version: string): Promise<void> {
  const metadataOf = (name: string, annotations: object = {}): object => ({
    name,
    labels: { 'holdfast.dev/release': 'shards', ring: name },
    annotations: { 'holdfast.dev/version': version, ...annotations },
  });
  const steps = [{ partition: 1 }];
  await apply({ ...gameDeployment('lobby', `game:${version}`, { canary: { steps } }), metadata: metadataOf('lobby') });
  const { selector, template } = gameDeployment('web', `web:${version}`).spec;
  const metadata = metadataOf('web', { 'holdfast.dev/canary': '{}' });
  await apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { replicas: 2, selector, template } });
}

function applyRelease(version: string): Promise<string> {
  const start = `${new Date(Date.now() + 6 * 3_600_000).toISOString().slice(11, 13)}:00`;
  const stages = [
    { name: 'first', selector: { matchLabels: { ring: 'lobby' } }, pause: {} },
    { name: 'rest', windows: [{ start, minutes: 60 }], pause: { duration: '1h' } },
  ];
  const metadata = { name: 'shards' };
  return apply({ apiVersion: 'holdfast.dev/v1alpha1', kind: 'Release', metadata, spec: { version, stages } });
}

const waitForReason = (reason: string): Promise<string> =>
  eventually(
    `the Release has the reason ${reason}`,
    () =>
      installation.kubectl(['get', 'release/shards', '-o=jsonpath={.status.conditions[?(@.type=="Ready")].reason}']),
    { until: (actual) => actual === reason },
  );

/** What Argo CD and kstatus make of an object. */
async function healthOf(target: string): Promise<string> {
  const object = JSON.parse(await installation.kubectl(['get', target, '-o=json']));
  return `${(await getHealth(object))[0]?.status} ${(await runKstatus([object]))[0]?.status}`;
}

beforeAll(async () => {
  installation = await Installation.open();
  expect(await holdfast('install --deployments opt-in')).toMatch(/^0:/);
  controller = await installation.controller({ HOLDFAST_DEPLOYMENTS: 'opt-in' });
  operator = await createAccount(installation, 'ana', [
    { apiGroups: ['holdfast.dev'], resources: ['releases'], verbs: ['get', 'resume'] },
    { apiGroups: ['holdfast.dev'], resources: ['commands'], verbs: ['create', 'get'] },
  ]);
  await applyMembers('1');
  for (const member of MEMBERS) expect(await holdfast(`status ${member}`)).toMatch(/^0:/);
});
afterAll(async () => {
  await controller?.kill();
  await installation?.close();
});

test('a Release that does not exist is named, on both paths', async () => {
  for (const command of ['get', 'status', 'history', 'pause', 'pause --via temporal'])
    expect(await holdfast(`${command} release/shards`)).toMatch(/^1: holdfast: .*release\/shards.* namespace default/);
});

test.each(MEMBERS)('%s says that it waits for its Release', async (member) => {
  await applyMembers('2');
  const suggestions = new RegExp(
    `holdfast get release/shards -n default .* holdfast skip ${member} -n default .*--revision `,
  );
  const status = await holdfast(`status ${member}`);
  expect(status).toMatch(/^3: .*is paused \(PausedByRelease\)/);
  expect(status).toMatch(suggestions);
  const page = await holdfast(`get ${member}`);
  expect(page).toContain('Member of release/shards at version 2; gate: Waiting');
  expect(page).toMatch(suggestions);
  expect(await holdfast(`restart ${member} --dry-run`)).toContain('waits until release/shards admits it');
  expect(await holdfast(`rollback ${member} --dry-run`)).toMatch(/^0: (?!.*release\/)/);
  expect(await healthOf(member)).toBe('Progressing InProgress');
});

test("status stops at a stage's pause, and its suggestion needs no Temporal", async () => {
  await applyRelease('2');
  expect(await holdfast('status release/shards')).toMatch(
    /^3: .* is paused \(PausedByStage\).* holdfast resume release\/shards -n default --version \S+ --stage /,
  );
  expect(await holdfast('get release/shards')).toMatch(/▶ 0 first Pause 1\/1 0 0 .*· 1 rest Pending 0\/1/);
  expect(await holdfast('get gd/lobby')).toMatch(
    /gate: Updated .* holdfast skip gamedeployment\/lobby -n default .*--revision /,
  );
  expect(await healthOf('release/shards')).toBe('Suspended InProgress');
  expect(await healthOf('gd/lobby')).toBe('Progressing InProgress');
  expect(await holdfast('resume release/shards --step 1')).toMatch(/^1: /);
  expect(await operator.holdfast('get release/shards')).toMatchObject({ code: 0 });
  expect(await operator.holdfast('resume release/shards --step 0 --reason fine')).toMatchObject({
    code: 0,
    stderr: '',
  });
});

test('status waits out a window and a timed pause, and get tells when they end', async () => {
  const watch = installation.watch(['get', 'release/shards', '-w']);
  expect(await holdfast('status release/shards --timeout 5s')).toMatch(/^5: /);
  await waitForReason('WaitingForWindow');
  expect(await holdfast('get release/shards')).toMatch(
    /The next window of stage rest opens at \S+ \(in [56]h\) .*--stage rest .*--waiting-for .*WaitingForWindow$/,
  );
  expect(await holdfast('get releases')).toMatch(/ shards 2 Paused rest 1\/2 WaitingForWindow /);
  expect(await holdfast('skip release/shards --step 1 --by bo --reason urgent')).toMatch(/^0: /);
  await eventually('the watch shows the pause', () => /paused until\s+\S+\s+\(in\s+\d\dm\)/.test(watch.text));
  expect(await watch.end()).toBe('');
  expect(await holdfast('status release/shards --timeout 5s')).toMatch(/^5: /);
  expect(await holdfast('get deploy/web')).toMatch(
    /gate: Updated .* holdfast skip deployment\/web -n default .*--revision /,
  );
  expect(await holdfast('resume release/shards')).toMatch(/^0: /);
  expect(await holdfast('status release/shards')).toMatch(/^0: .* 2\/2 members updated The Release shards is complete/);
  expect(await holdfast('get release/shards')).toMatch(/version 2, Completed/);
  expect(await healthOf('release/shards')).toBe('Healthy Current');
});

test('status follows a new version through an abort and a retry', async () => {
  await applyMembers('3');
  await applyRelease('3');
  expect(await holdfast('status release/shards')).toMatch(/^3: /);
  expect(await holdfast('abort release/shards --reason lag')).toMatch(/^0: /);
  expect(await holdfast('status release/shards')).toMatch(/^4: .*\(ReleaseAborted\).* set a new spec.version/);
  expect(await holdfast('get release/shards')).toContain('✘ 0 first Aborted');
  expect(await healthOf('release/shards')).toBe('Degraded Failed');
  expect(await readMetrics(installation.stack, controller.url)).toContain(
    'holdfast_release_stalled{namespace="default",name="shards",reason="ReleaseAborted"} 1',
  );
  expect(await holdfast('retry release/shards')).toMatch(/^0: /);
  expect(await holdfast('status release/shards')).toMatch(/^3: .*\(PausedByStage\)/);
  expect(await holdfast('pause release/shards --reason tournament')).toMatch(/^0: /);
  expect(await holdfast('status release/shards')).toMatch(/^3: .*\(PausedByUser\).*tournament/);
  for (const command of ['resume', 'promote', 'status'])
    expect(await holdfast(`${command} release/shards`)).toMatch(/^0: /);
});

test('history lists the versions, and which senders are verified', async () => {
  const { stdout } = await installation.holdfast(['history', 'release/shards', '-o', 'json']);
  const { versions, log } = JSON.parse(stdout) as ReleaseHistory;
  expect(versions.map(({ version, outcome }) => `${version} ${outcome}`)).toEqual(['2 Completed', '3 Completed']);
  expect(log.filter(({ by }) => by !== undefined).slice(0, 2)).toMatchObject([
    { by: operator.user, verified: 'yes', stage: 'first' },
    { by: 'bo', verified: 'no', stage: 'rest' },
  ]);
  expect(await holdfast('history release/shards')).toMatch(/ bo no .*urgent/);
});
