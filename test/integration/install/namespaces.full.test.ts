/** A controller with the chart's permissions, while the list of namespaces changes. The tests depend on their order. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { FINALIZER } from '../../../core/compute-node/names.ts';
import { BACKUP_FINALIZER } from '../../../core/restic/names.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { writeControllerKubeconfig } from '../../../tools/devstack/operator.ts';
import { readAuditLog } from '../../support/audit/audit-log.ts';
import { readRefusals } from '../../support/audit/refusals.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { IMAGE } from './render-chart.ts';

/** The chart runs no pod and has no webhook, because the nodes are simulated. */
const VALUES = {
  image: IMAGE,
  replicas: 0,
  temporal: { address: '127.0.0.1:7233' },
  admission: { podRemoval: { enabled: false } },
  deployments: { mode: 'opt-in' },
};
const WITH_VMS = { vm: { enabled: true, agentImage: IMAGE, runtimeImage: IMAGE } };
const CANARY = { canary: { steps: [{ partition: 2 }, { pause: {} }] } };
const LOBBY = 'gamedeployment/lobby';

let installation: Installation;
let cluster: Commands;
let controller: ControllerProcess & { url: string };
let auditOffset = 0;

const within = (namespace: string) => commandsFor(installation.stack.env, namespace);
const wait = (namespace: string, object: string, condition: string) =>
  eventually(`${namespace}/${object} is ${condition}`, async () => {
    const { status, metadata } = await cluster.get(object, `--namespace=${namespace}`);
    const isMet = ({ type, status }: Record<string, string>) => type === condition && status === 'True';
    return status.observedGeneration === metadata.generation && status.conditions.some(isMet);
  });
const listPods = async (namespace: string): Promise<string[]> =>
  (await cluster.kubectl('get', 'pods', '-n', namespace, '-l', 'app=lobby', '-o', 'name')).split('\n').filter(Boolean);
const listRunning = async (namespace: string) =>
  (await installation.temporal(['workflow', 'list', '--query', "ExecutionStatus = 'Running'"])).match(
    new RegExp(`\\w+/${namespace}/\\S+`, 'g'),
  ) ?? [];
const listWarnings = () => controller.lines.filter((line) => /"level":"?(warn|error|[45]0)/.test(line));
const upgrade = (namespaces: string[], values = {}) =>
  cluster.helm(['upgrade', '--install', 'holdfast', 'deploy/chart', '-n', 'holdfast-system', '--create-namespace'], {
    ...VALUES,
    ...values,
    namespaces,
  });

async function restartController(namespaces: string[]) {
  await controller?.stop();
  auditOffset = (await readAuditLog(installation.stack.auditLogPath)).length;
  controller = await installation.controller({
    KUBECONFIG: await writeControllerKubeconfig(installation.stack),
    HOLDFAST_NAMESPACES: namespaces.join(),
    HOLDFAST_DEPLOYMENTS: 'opt-in',
    HOLDFAST_REGISTER_SEARCH_ATTRIBUTES: 'true',
  });
}

async function serve(...namespaces: string[]) {
  await upgrade(namespaces);
  await restartController(namespaces);
}

async function readDoctor(...flags: string[]): Promise<string> {
  const { findings } = JSON.parse((await cluster.tryHoldfast('doctor', '--output=json', ...flags)).stdout);
  return (findings as Record<string, string>[])
    .filter(({ check }) => ['namespaces', 'permissions', 'policies'].includes(check!))
    .map(({ status, check, message, fix }) => `${status} ${check}: ${message} ${fix ?? ''}`)
    .join('\n');
}

const web = (image: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: {
    name: 'web',
    namespace: 'default',
    annotations: { 'holdfast.dev/canary': JSON.stringify({ steps: [{ partition: 1 }, { pause: {} }] }) },
  },
  spec: {
    replicas: 2,
    selector: { matchLabels: { app: 'web' } },
    template: { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image }] } },
  },
});

beforeAll(async () => {
  installation = await Installation.open({ audit: 'holdfast' });
  cluster = commandsFor(installation.stack.env);
  for (const name of ['team-a', 'team-b', 'team-c']) await cluster.kubectl('create', 'namespace', name);
  await serve();
  for (const namespace of ['team-a', 'team-c']) {
    await within(namespace).apply(gameDeployment('lobby', 'game:1', CANARY));
    await within(namespace).apply(web('web:1'));
    await wait(namespace, LOBBY, 'Ready');
    await wait(namespace, 'deployment/web', 'Available');
    await within(namespace).apply(gameDeployment('lobby', 'game:2', CANARY));
    await wait(namespace, LOBBY, 'Paused');
  }
});
afterAll(async () => {
  await controller?.stop();
  await installation?.close();
});
beforeEach(({ onTestFailed }) => onTestFailed(() => console.log(controller.tail())));

test('the chart refuses a namespace that does not exist, and to drop one with an open canary of a Deployment', async () => {
  await expect(upgrade(['team-a', 'team-c', 'team-x'])).rejects.toThrow('the namespace team-x does not exist');
  await within('team-c').apply(web('web:2'));
  await wait('team-c', 'deployment/web', 'Paused');
  await expect(upgrade(['team-a'])).rejects.toThrow('leaves out team-c, whose Deployment web has an open');
  await cluster.holdfast('promote', 'deployment/web', '-n', 'team-c');
  await cluster.holdfast('status', 'deployment/web', '-n', 'team-c');
});

test('the chart refuses to drop a namespace whose rollout is moving, or whose pod is being updated in place', async () => {
  const slowly = { type: 'InplaceUpdate', inPlaceUpdateStrategy: { gracePeriodSeconds: 3_000 } };
  const arena = (image: string) => gameDeployment('arena', image, slowly);
  await within('team-c').apply(arena('game:1'));
  await wait('team-c', 'gamedeployment/arena', 'Ready');
  await within('team-c').apply(arena('game:2'));
  const gates = '--output=jsonpath={.items[*].status.conditions[?(@.type=="InPlaceUpdateReady")].status}';
  await expect.poll(() => cluster.kubectl('get', 'pods', '-n', 'team-c', '-l', 'app=arena', gates)).toContain('False');
  const isMoving = '--for=jsonpath={.status.conditions[?(@.type=="Progressing")].reason}=RolloutInProgress';
  await cluster.kubectl('wait', 'gamedeployment/arena', '-n', 'team-c', isMoving);
  await expect(upgrade(['team-a'])).rejects.toThrow('leaves out team-c, whose GameDeployment arena is updating pods');
  await cluster.holdfast('pause', 'gamedeployment/arena', '-n', 'team-c');
  await wait('team-c', 'gamedeployment/arena', 'Paused');
  await expect(upgrade(['team-a'])).rejects.toThrow(/leaves out team-c, whose pod arena-\S+ would stay unready/);
  await cluster.kubectl('delete', 'gamedeployment/arena', '-n', 'team-c', '--cascade=foreground');
});

test('a namespace that leaves the list keeps its pods, and its workflows end quietly', async () => {
  const pods = await listPods('team-c');
  expect(await listRunning('team-c')).toContain('gamedeployment/team-c/lobby/rollout');
  await serve('team-a', 'team-b');
  await expect.poll(() => listRunning('team-c')).toEqual([]);

  await cluster.holdfast('resume', LOBBY, '-n', 'team-a');
  await cluster.holdfast('status', LOBBY, '-n', 'team-a');
  await within('team-a').apply(web('web:2'));
  await wait('team-a', 'deployment/web', 'Paused');
  await within('team-b').apply(gameDeployment('lobby', 'game:1'));
  await wait('team-b', LOBBY, 'Ready');

  expect(await listPods('team-c')).toEqual(pods);
  expect(await readRefusals(installation.stack.auditLogPath, auditOffset)).toEqual([]);
  expect(listWarnings()).toEqual([]);
});

test('there the native controller rolls out an opted-in Deployment, and its author is told so', async () => {
  const patch = JSON.stringify({ spec: { template: { spec: { containers: [{ name: 'web', image: 'web:3' }] } } } });
  const setImage = ['patch', 'deployment/web', '-n', 'team-c', '--warnings-as-errors', '--patch', patch];
  await expect(cluster.kubectl(...setImage)).rejects.toThrow('so this Deployment rolls out without its steps');
  await cluster.kubectl('rollout', 'status', 'deployment/web', '-n', 'team-c');
  await cluster.kubectl('label', LOBBY, '-n', 'team-a', '--warnings-as-errors', 'a=b');
  await expect(cluster.kubectl('label', LOBBY, '-n', 'team-c', '--warnings-as-errors', 'a=b')).rejects.toThrow(
    'Holdfast does not serve the namespace team-c, so it ignores this object',
  );
});

test('the doctor and `holdfast status` name it, and the Lease does not', async () => {
  const doctor = await readDoctor();
  expect(doctor).toContain('ignores gamedeployment/lobby -n team-c, deployment/web -n team-c');
  expect(doctor).toContain("--set 'namespaces={team-a,team-b,team-c}'");
  expect(doctor).not.toMatch(/^(problem|skipped)/m);
  const status = (namespace: string) => cluster.tryHoldfast('status', LOBBY, '-n', namespace, '--timeout=1s');
  expect((await status('team-c')).stderr).toContain('Holdfast does not serve the namespace team-c');
  expect((await status('team-a')).stderr).toBe('');
  expect((await cluster.tryHoldfast('get', 'playerguards', '-n', 'team-c')).stderr).toContain('does not serve');
  expect(JSON.stringify(await cluster.get('lease/holdfast', '--namespace=holdfast-system'))).not.toContain('team-');
});

test('a listed namespace that is deleted holds up no other, and is logged once', async () => {
  await cluster.kubectl('delete', 'namespace', 'team-b');
  await expect.poll(() => listRunning('team-b')).toEqual([]);
  await restartController(['team-a', 'team-b']);
  await cluster.kubectl('scale', LOBBY, '-n', 'team-a', '--replicas=4');
  await expect.poll(() => listPods('team-a')).toHaveLength(4);
  expect(await readDoctor()).toContain('problem namespaces: The listed namespace team-b does not exist');
  expect(listWarnings()).toEqual([expect.stringContaining('not serving a listed namespace')]);
});

test('once it is made again, an upgrade restores its Roles, and the running controller serves it', async () => {
  await cluster.kubectl('create', 'namespace', 'team-b');
  await within('team-b').apply(gameDeployment('lobby', 'game:1'));
  expect(await readDoctor()).toMatch(/problem permissions: .* in the namespace team-b Run `helm upgrade/);
  await upgrade(['team-a', 'team-b']);
  await wait('team-b', LOBBY, 'Ready');
});

test('a namespace that loses its Role for a while carries on', async () => {
  await cluster.kubectl('delete', 'rolebinding/holdfast', '-n', 'team-b');
  await expect.poll(() => listRunning('team-b')).toEqual([]);
  await cluster.kubectl('scale', LOBBY, '-n', 'team-b', '--replicas=4');
  await upgrade(['team-a', 'team-b']);
  await expect.poll(() => listPods('team-b')).toHaveLength(4);
});

test('a namespace that is served again continues its canary at the same step, with the same pods', async () => {
  const pods = await listPods('team-c');
  await serve();
  await expect.poll(() => listRunning('team-c')).toContain('gamedeployment/team-c/lobby/rollout');
  expect((await cluster.tryHoldfast('status', LOBBY, '-n', 'team-c')).code).toBe(3);
  await cluster.holdfast('resume', LOBBY, '-n', 'team-c');
  await cluster.holdfast('status', LOBBY, '-n', 'team-c');
  expect(await listPods('team-c')).toEqual(pods);
});

test('the chart refuses to drop a namespace with a VM', async () => {
  await upgrade(['team-a', 'team-b', 'team-c'], WITH_VMS);
  await cluster.apply({ ...computeNode('db'), metadata: { namespace: 'team-b', name: 'db', finalizers: [FINALIZER] } });
  await expect(upgrade(['team-a', 'team-c'], WITH_VMS)).rejects.toThrow('leaves out team-b, whose VM db');
  await upgrade(['team-a', 'team-b', 'team-c', 'holdfast-system'], WITH_VMS);
});

test('the chart refuses to drop a namespace with a backup that only the controller can delete', async () => {
  const metadata = { namespace: 'team-c', name: 'monday', finalizers: [BACKUP_FINALIZER] };
  const spec = { computeNode: 'db', repository: 'offsite' };
  await cluster.apply({ apiVersion: COMPUTE_API_VERSION, kind: 'ComputeNodeBackup', metadata, spec });
  await expect(upgrade(['team-a', 'team-b'], WITH_VMS)).rejects.toThrow('leaves out team-c, whose backup monday');
});
