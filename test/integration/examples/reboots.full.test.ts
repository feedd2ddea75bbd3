/**
 * The recipes of examples/unattended/reboots, with a real kubectl and API server. The tests label the pods, and nothing
 * refuses an eviction. test/e2e/unattended.full.test.ts has Holdfast and a player.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { DEPENDENCY } from '../../../core/guards/select.ts';
import { tolerates } from '../../../core/pods/node-taints.ts';
import { GUARD_LABEL, PLAYERS_LABEL } from '../../../crds/api.ts';
import { findProgram } from '../../../tools/devstack/run.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { createStandIns } from '../../support/stand-ins.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';

const FOLDER = 'examples/unattended/reboots';
const readYaml = (name: string) => parse(readFileSync(join(ROOT, FOLDER, name), 'utf8'));

const server = (players?: string) => ({ [GUARD_LABEL]: 'world', ...(players && { [PLAYERS_LABEL]: players }) });
const IN_USE = {
  occupied: server('occupied'),
  silent: server('silent'),
  starting: server('starting'),
  uncounted: server(),
};
const OTHERS = { empty: server('empty'), router: { [GUARD_LABEL]: DEPENDENCY }, web: {} };

/** What the manifests of system-upgrade-controller let its Jobs do. */
const DRAINER = [
  { apiGroups: [''], resources: ['pods/eviction'], verbs: ['create'] },
  { apiGroups: [''], resources: ['pods'], verbs: ['get', 'list', 'delete'] },
  { apiGroups: [''], resources: ['nodes'], verbs: ['get', 'patch'] },
  { apiGroups: ['apps'], resources: ['statefulsets', 'daemonsets', 'replicasets'], verbs: ['get', 'list'] },
];

let stack: Devstack;
let cluster: Commands;

beforeAll(async () => {
  stack = await startTestCluster(['kube-apiserver']);
  cluster = commandsFor(stack.env);
  const metadata = { name: 'drainer' };
  await cluster.apply({ apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole', metadata, rules: DRAINER });
  await cluster.kubectl('create', 'clusterrolebinding', 'drainer', '--clusterrole=drainer', '--user=drainer');
});
afterAll(() => stack?.stop());

async function createNode(node: string, pods: Record<string, object>) {
  const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'any', uid: 'any', controller: true };
  const spec = { nodeName: node, terminationGracePeriodSeconds: 0, containers: [{ name: 'game', image: 'game' }] };
  const items = Object.entries(pods).map(([name, labels]) => {
    const metadata = { name: `${node}-${name}`, labels, ownerReferences: [owner] };
    return { apiVersion: 'v1', kind: 'Pod', metadata, spec };
  });
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'List',
    items: [{ apiVersion: 'v1', kind: 'Node', metadata: { name: node } }, ...items],
  });
}

async function listPods(node: string, selector = ''): Promise<string[]> {
  const flags = [`--field-selector=spec.nodeName=${node}`, `--selector=${selector}`, '--output=name'];
  return (await cluster.kubectl('get', 'pods', ...flags)).match(/\w+$/gm) ?? [];
}

const isCordoned = async (node: string) => (await cluster.get(`node/${node}`)).spec.unschedulable === true;

/** `kubectl` is the real one, as `user`, after the shell code `before`. */
function startShell(args: string[], { user = 'drainer', before = '', talosctl = '', sleep = '' } = {}) {
  const real = Object.fromEntries(['sh', 'date', 'dirname'].map((name) => [name, findProgram(name)!]));
  const kubectl = `${before}\nexec ${stack.binaries.kubectl} --as=${user} "$@"`;
  const { start, calls } = createStandIns({ kubectl, talosctl, sleep }, real);
  const countLists = () => calls().filter((call) => call.startsWith('kubectl get pods')).length;
  return { ...start(real.sh!, args, { KUBECONFIG: stack.env.KUBECONFIG }), calls, countLists };
}

function startPrepare(node: string, seconds?: string, before?: string) {
  const [, path, ...args]: string[] = readYaml('plan.yaml').spec.prepare.command;
  const [name, defaultSeconds] = args.map((arg) => arg.replace('$(SYSTEM_UPGRADE_NODE_NAME)', node));
  return startShell([path!.replace('/scripts', FOLDER), name!, seconds ?? defaultSeconds!], { before });
}

test("the Plan's Job can run on a tainted node", () => {
  const taint = { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' };
  expect(tolerates(readYaml('plan.yaml').spec.tolerations, taint)).toBe(true);
});

test("kured's selector matches the servers that are not known to be empty, except during the deadline", async () => {
  await createNode('kured', { ...IN_USE, ...OTHERS });
  const [selector] = readYaml('kured-values.yaml').configuration.blockingPodSelector;
  expect(await listPods('kured', selector)).toEqual(Object.keys(IN_USE));

  await cluster.kubectl('apply', '--warnings-as-errors', '-f', `${FOLDER}/kured-deadline.yaml`);
  const { serviceAccountName, containers } = (await cluster.get('cronjob/reboot-deadline')).spec.jobTemplate.spec
    .template.spec;
  const user = `system:serviceaccount:${NAMESPACE}:${serviceAccountName}`;
  const [, flags, script] = containers[0].command;
  for (const isEvicted of [false, true]) {
    // A command in the background gets no standard input.
    const job = startShell([flags, `exec 3<&0\n${script}`], { user, sleep: 'read -r _ <&3' });
    await expect.poll(job.calls).toContain('sleep 300');
    expect(await listPods('kured', selector)).toEqual([]);
    if (isEvicted) job.child.kill();
    else job.child.stdin.write('\n');
    expect(await job.result).toMatchObject({ stderr: '', ...(!isEvicted && { code: 0 }) });
    expect(await listPods('kured', selector)).toEqual(Object.keys(IN_USE));
  }
});

test("the Plan's first step touches nothing, and ends when the node's servers are empty", async () => {
  await createNode('elsewhere', IN_USE);
  await createNode('early', { occupied: IN_USE.occupied, ...OTHERS });
  const { result, countLists } = startPrepare('early');
  await expect.poll(countLists).toBeGreaterThan(2);
  await cluster.kubectl('label', 'pod/early-occupied', '--overwrite', `${PLAYERS_LABEL}=empty`);
  expect(await result).toMatchObject({ code: 0, stderr: '' });
  expect([await isCordoned('early'), await listPods('early')]).toEqual([false, ['empty', 'occupied', 'router', 'web']]);
});

test('at its deadline, it evicts only the servers in use', async () => {
  await createNode('late', { ...IN_USE, ...OTHERS });
  expect(await startPrepare('late', '0').result).toMatchObject({ code: 0 });
  expect([await isCordoned('late'), await listPods('late')]).toEqual([true, Object.keys(OTHERS)]);
});

test('neither a failed list nor a misspelled node counts as empty', async () => {
  expect(await startPrepare('mispelled').result).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('not found'),
  });
  await createNode('unknown', {});
  const { child, result, countLists } = startPrepare('unknown', undefined, '[ "$2" != pods ] || exit 1');
  await expect.poll(countLists).toBeGreaterThan(2);
  child.kill();
  expect(await result).toMatchObject({ code: null });
});

test.each([
  ['drain', { before: '[ "$1" != drain ] || { kubectl cordon "$2"; exit 1; }' }, []],
  ['talosctl', { talosctl: 'exit 1' }, ['talosctl reboot --wait']],
])('talos.sh uncordons the node after a failure of %s', async (node, failure, reboots) => {
  await createNode(node, { ...IN_USE, ...OTHERS });
  const { result, calls } = startShell([`${FOLDER}/talos.sh`, node, '0', 'reboot'], failure);
  expect(await result).toMatchObject({ code: 1, stdout: expect.stringContaining(`node/${node} cordoned`) });
  expect(calls().filter((call) => call.startsWith('talosctl'))).toEqual(reboots);
  expect(await isCordoned(node)).toBe(false);
});
