/** Commands under RBAC: who may send them, and that each acts at most once. The controller runs as its ServiceAccount. */
import { Client, Connection } from '@temporalio/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findOtherCluster } from '../../../apps/client/commands/other-cluster.ts';
import type { Command } from '../../../crds/command.ts';
import { policyObjects } from '../../../deploy/manifests/objects.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { writeControllerKubeconfig } from '../../../tools/devstack/operator.ts';
import { CLUSTER_IDENTITY_WORKFLOW_ID } from '../../../workflows/cluster-identity/start.ts';
import type { RolloutReport } from '../../../workflows/rollout/query.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { writeModifiedKubeconfig } from '../workers/kubeconfigs.ts';
import { type Account, createAccount } from './accounts.ts';

const STEPS = { canary: { steps: [{ partition: 2 }, { pause: {} }, { pause: {} }, { pause: {} }] } };

let installation: Installation;
let controller: ControllerProcess;
let temporal: Client;
let developer: Account;

const kubectl = (line: string, input?: object) => installation.kubectl(line.split(' '), input);
const startController = async () =>
  installation.controller({ KUBECONFIG: await writeControllerKubeconfig(installation.stack) });
const rolloutOf = (name: string) => temporal.workflow.getHandle(`gamedeployment/default/${name}/rollout`);
const stepOf = async (name: string) => (await rolloutOf(name).query<RolloutReport>('state')).view.stepIndex;

beforeAll(async () => {
  installation = await Installation.open();
  await installation.holdfast(['install']);
  controller = await startController();
  temporal = new Client({ connection: await Connection.connect({ address: installation.stack.env.TEMPORAL_ADDRESS }) });
  developer = await createAccount(installation, 'developer', 'edit');
  const names = ['lobby', 'arena', 'killed', 'doomed'];
  const apply = (image: string) =>
    kubectl(`--kubeconfig ${developer.kubeconfig} apply -f -`, {
      ...{ apiVersion: 'v1', kind: 'List' },
      items: names.map((name) => gameDeployment(name, image, STEPS)),
    });
  await apply('game:1');
  await kubectl('wait gd --all --for=condition=Ready --timeout=10m');
  await apply('game:2');
  await kubectl('wait gd --all --for=condition=Paused --timeout=10m');
});
afterAll(async () => {
  await temporal?.connection.close();
  await controller?.kill();
  await installation.close();
});

/** Creates a `resume` as the developer, and returns its name. */
function create(target: string, spec: object = {}, metadata: object = { generateName: 'test-' }): Promise<string> {
  return kubectl(`--kubeconfig ${developer.kubeconfig} create -f - -o jsonpath={.metadata.name}`, {
    ...{ apiVersion: 'holdfast.dev/v1alpha1', kind: 'Command', metadata },
    spec: { target: { kind: 'GameDeployment', name: target }, verb: 'resume', user: developer.user, ...spec },
  });
}

const resultOf = (name: string): Promise<Command> =>
  eventually(
    'the Command has a result',
    async () => JSON.parse(await kubectl(`get command ${name} -o json`)) as Command,
    {
      until: ({ status }) => status?.completionTime !== undefined,
    },
  );

test('a sender needs the verb on that target in that namespace', async () => {
  const viewer = await createAccount(installation, 'viewer', 'view');
  const tester = await createAccount(installation, 'tester', [
    { apiGroups: ['holdfast.dev'], resources: ['commands'], verbs: ['create', 'get'] },
    { apiGroups: ['tkex.tencent.com'], resources: ['gamedeployments'], resourceNames: ['arena'], verbs: ['resume'] },
  ]);
  const refusal = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });
  expect(await viewer.holdfast('get gd/lobby')).toMatchObject({ code: 0 });
  expect(await viewer.holdfast('abort gd/lobby')).toMatchObject(refusal('cannot create resource'));
  expect(await developer.holdfast('abort gd/lobby -n kube-public')).toMatchObject(refusal('cannot create resource'));
  expect(await tester.holdfast('abort gd/arena')).toMatchObject(refusal('verb abort on gamedeployments/arena'));
  expect(await tester.holdfast('resume gd/lobby')).toMatchObject(refusal('verb resume on gamedeployments/lobby'));
  expect(await tester.holdfast('resume gd/arena')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Resumed step 1/),
  });
});

test('a move needs its own verbs, and `restart` for a reboot', async () => {
  const mover = await createAccount(installation, 'mover', [
    { apiGroups: ['holdfast.dev'], resources: ['commands'], verbs: ['create'] },
    { apiGroups: ['compute.holdfast.dev'], resources: ['computenodes'], verbs: ['migrate'] },
  ]);
  const send = ({ kubeconfig, user }: Account, spec: object): Promise<string> =>
    kubectl(`--kubeconfig ${kubeconfig} create --dry-run=server -f -`, {
      ...{ apiVersion: 'holdfast.dev/v1alpha1', kind: 'Command', metadata: { generateName: 'test-' } },
      spec: { target: { kind: 'ComputeNode', name: 'db' }, verb: 'migrate', user, ...spec },
    });
  await send(mover, { node: 'node-2', restart: false });
  await expect(send(mover, { restart: true })).rejects.toThrow('verb restart on computenodes/db');
  await expect(send(mover, { verb: 'abortMigration' })).rejects.toThrow('verb abortMigration on computenodes/db');
  await send(developer, { restart: true });
  await send(developer, { verb: 'abortMigration', force: true });
  await expect(send(developer, { force: true })).rejects.toThrow(/field force .* the verbs abortMigration/);
  await expect(send(developer, { mode: 'Hard' })).rejects.toThrow(/field mode .* the verb start or stop or restart/);
});

test.each([
  ['yes', 'update gamedeployments --subresource=scale'],
  ['yes', 'create imageloaders'],
  ['yes', 'list computenodes'],
  ['no', 'create computenodes'],
  ['no', 'create hooktemplates'],
  ['no', 'delete commands'],
  ['no', 'patch commands --subresource=status'],
])('edit gets "%s" for %s', async (want, request) => {
  const answer = await kubectl(`--kubeconfig ${developer.kubeconfig} auth can-i ${request}`).catch(() => 'no');
  expect(answer.trim()).toBe(want);
});

test('a Command cannot claim another name, change, or act again as a copy', async () => {
  await expect(create('lobby', { user: 'ana' })).rejects.toThrow('spec.user must be the name of the sender');
  await expect(create('lobby', {}, { name: 'from-git' })).rejects.toThrow('spec.notAfter is required');
  const old = await create('lobby', { notAfter: '2020-01-01T00:00:00Z' }, { name: 'from-git' });
  expect((await resultOf(old)).status).toMatchObject({ phase: 'Expired' });
  const wrong = await resultOf(await create('lobby', { revision: 'lobby-other' }));
  expect(wrong.status).toMatchObject({ phase: 'Rejected', message: expect.stringContaining('not lobby-other') });
  const patch = `patch command ${wrong.metadata.name} --type=merge -p {"spec":{"verb":"abort"}}`;
  await expect(kubectl(patch)).rejects.toThrow('immutable');
  const copy = await create('lobby', {}, { generateName: 'test-', annotations: wrong.metadata.annotations });
  expect((await resultOf(copy)).status).toMatchObject({ phase: 'Expired', reason: 'Copied' });
  expect(await stepOf('lobby')).toBe(1);
});

test('a name that was given to Temporal is not shown as verified', async () => {
  await installation.holdfast(['resume', 'gd/lobby', '--by', 'ana']);
  const { stdout } = await installation.holdfast(['get', 'gd/lobby']);
  expect([stdout.includes('ana'), stdout.includes('VERIFIED')]).toEqual([true, false]);
});

test('a Temporal of another cluster gets no command, even from a user who cannot read kube-system', async () => {
  await installation.temporal(['operator', 'namespace', 'create', '--namespace', 'other']);
  const other = new Client({ connection: temporal.connection, namespace: 'other' });
  const start = (workflowId: string, memo: Record<string, string>) =>
    eventually('the namespace is ready', () => other.workflow.start('idle', { workflowId, taskQueue: 'none', memo }));
  await start(CLUSTER_IDENTITY_WORKFLOW_ID, { clusterUid: 'another-cluster' });
  await start('gamedeployment/default/lobby/rollout', { uid: 'another-lobby' });
  const vm = await start('computenode/default/db', {});
  await vm.signal('wake', { uid: 'another-db' });
  const env = { TEMPORAL_ADDRESS: installation.stack.env.TEMPORAL_ADDRESS, TEMPORAL_NAMESPACE: 'other' };
  const refusal = { code: 1, stderr: expect.stringContaining('serves another cluster') };
  expect(await installation.holdfast(['promote', 'gd/arena', '--by', 'ana'], env)).toMatchObject(refusal);
  expect(await developer.holdfast('promote gd/lobby --via temporal', env)).toMatchObject(refusal);
  const expired = await writeModifiedKubeconfig(installation, 'expired', (config) => {
    config.users = [{ name: 'devstack', user: { token: 'expired' } }];
  });
  expect(await installation.holdfast(['promote', 'gd/arena'], { KUBECONFIG: expired })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('add --via temporal'),
  });
  expect((await developer.holdfast('get gd/lobby', env)).stdout).toContain('serves another cluster');
  const client = createKubernetesClient({ kubeconfigPath: developer.kubeconfig });
  const key = { kind: 'ComputeNode', namespace: 'default', name: 'db' } as const;
  expect(await findOtherCluster(client, other, key).finally(() => client.close())).toContain('another-db');
});

test('a target keeps its last 20 rejected Commands beside an applied one, and takes them with it', async () => {
  expect((await resultOf(await create('doomed', { verb: 'promote' }))).status?.phase).toBe('Applied');
  for (let sent = 0; sent < 22; sent += 1) await create('doomed', { step: 9 });
  const count = async () => (await kubectl('get commands')).match(/ doomed /g)?.length ?? 0;
  await eventually('21 are left', count, { until: (left) => left === 21 });
  expect((await developer.holdfast('history gd/doomed')).stdout).toMatch(/VERIFIED USER.*^promote /ms);
  await kubectl('delete gd doomed');
  await eventually('none is left', count, { until: (left) => left === 0 });
});

test('a leader that is killed before it stores the result ends one pause, even across continue-as-new', async () => {
  const rule = {
    apiGroups: ['holdfast.dev'],
    apiVersions: ['*'],
    resources: ['commands/status'],
    operations: ['UPDATE'],
  };
  const validations = [{ expression: "object.status.phase != 'Applied'" }];
  for (const object of policyObjects('no-result', { matchConstraints: { resourceRules: [rule] }, validations }))
    await kubectl('apply -f -', object);
  const probe =
    'patch command from-git --subresource=status --type=merge --dry-run=server -p {"status":{"phase":"Applied"}}';
  await eventually('results cannot be stored', () => kubectl(probe).catch(String), {
    until: (text) => text.includes('no-result'),
  });
  const name = await create('killed');
  await eventually('it is delivered', () => stepOf('killed'), { until: (step) => step === 2 });
  const { runId } = await rolloutOf('killed').describe();
  await controller.kill();
  // This many messages make the run continue as new.
  for (let sent = 0; sent <= 1_000; sent += 1) await rolloutOf('killed').signal('unknown');
  controller = await startController();
  await eventually('another run is open', () => rolloutOf('killed').describe(), {
    until: (run) => run.runId !== runId,
  });
  await kubectl('delete validatingadmissionpolicybinding no-result');
  expect((await resultOf(name)).status).toMatchObject({ phase: 'Applied', deliveries: [{ runId }] });
  expect(await stepOf('killed')).toBe(2);
  expect(await developer.holdfast('resume gd/killed --step 2')).toMatchObject({ code: 0 });
});

test('without the binding a Command is rejected, and the CLI uses Temporal only when told to', async () => {
  await kubectl('delete validatingadmissionpolicybinding holdfast-commands');
  expect((await resultOf(await create('arena'))).status).toMatchObject({ phase: 'Rejected', reason: 'NotVerified' });
  const refused = await installation.holdfast(['resume', 'gd/arena']);
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringMatching(/holdfast-commands.*add --via temporal/s) });
  const resumed = await installation.holdfast(['resume', 'gd/arena', '--via', 'temporal']);
  expect(resumed).toMatchObject({ code: 0, stdout: expect.stringMatching(/^Resumed step 2/) });
  await installation.holdfast(['install']);
  const reason = async () => (await resultOf(await create('arena', { step: 9 }))).status?.reason;
  await eventually('the policy is in force again', reason, { until: (each) => each === 'Refused' });
});

test('a Command expires while Temporal is stopped, and does not act afterwards', async () => {
  const server = installation.stack.process('temporal');
  await server.stop();
  const name = await create('lobby', { notAfter: new Date(Date.now() + 10_000).toISOString() });
  expect((await resultOf(name)).status).toMatchObject({ phase: 'Expired', reason: 'NotDelivered' });
  await server.start();
  expect(await eventually('Temporal is back', () => stepOf('lobby'))).toBe(2);
});
