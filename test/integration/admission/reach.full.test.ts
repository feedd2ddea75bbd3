/** Which requests the chart's webhooks and the budget hold, on a real control plane. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { evictionWebhookOf } from '../../../apps/client/doctor/webhook.ts';
import { isClaimed, isFree } from '../../../core/claims/claim.ts';
import { podNamesOf } from '../../../core/protection/pod-names.ts';
import { REACH_CONDITION, readLists } from '../../../core/protection/reach.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import {
  CLAIM_LABEL,
  CLAIMED_AT_ANNOTATION,
  EVICTION_WEBHOOK,
  HOLDFAST_API_VERSION,
  IN_USE_BUDGET,
  STATE_LABEL,
} from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { renderChart } from '../install/render-chart.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { writeServiceAccountKubeconfig } from '../workers/kubeconfigs.ts';
import { createGame, installWebhooks, patchReach, untilCalled, WITHOUT_HOOK } from './fixture.ts';

const WEBHOOKS = 'validatingwebhookconfiguration/holdfast';
const UNANSWERED = 'failed calling webhook';
const CONTROLLERS = 'system:serviceaccount:kube-system';

let installation: Installation;
let cluster: Commands;
let target: HookTarget;
let serverEnv: Record<string, string>;
let controllerEnv: Record<string, string>;
let controller: { kill(): Promise<unknown> };

beforeAll(async () => {
  [installation, target] = await Promise.all([Installation.open(), HookTarget.open()]);
  cluster = commandsFor(installation.stack.env);
  await cluster.holdfast('install');
  const chart = await renderChart(cluster);
  for (const kind of ['ClusterRole', 'ClusterRoleBinding']) await cluster.apply(chart[`${kind}/holdfast-protection`]);
  serverEnv = await installWebhooks(installation, {}, { enabled: false });
  controllerEnv = { KUBECONFIG: await writeServiceAccountKubeconfig(installation), HOLDFAST_WEBHOOKS: 'true' };
  controller = await installation.controller(controllerEnv);
});
afterAll(async () => {
  await controller?.kill();
  await Promise.all([installation?.close(), target?.close()]);
});

const readNames = async () => readLists(evictionWebhookOf(await cluster.get(WEBHOOKS)));
const readList = async () => (await readNames())?.keys().toArray();

/** Returns the refusal, or the empty string. */
const sendAs = (user: string, args: string[], body?: object): Promise<string> =>
  cluster.exec('kubectl', [`--as=${user}`, '--as-group=system:masters', ...args], body).then(() => '', String);

function evictAs(user: string, namespace: string, name: string): Promise<string> {
  const args = ['create', `--raw=/api/v1/namespaces/${namespace}/pods/${name}/eviction`, '-f', '-'];
  return sendAs(user, args, { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } });
}

async function createPod(namespace: string, name: string, spec: object = { nodeName: 'node-1' }, metadata = {}) {
  const pod = {
    metadata: { namespace, name, ...metadata },
    spec: { containers: [{ name: 'a', image: 'a' }], ...spec },
  };
  // The namespace's ServiceAccount may not exist yet.
  await eventually('the pod is created', () =>
    cluster.apply({ apiVersion: 'v1', kind: 'Pod', ...pod }).then(() => true),
  );
}

describe('with no admission server', () => {
  test('only evictions and deletions of servers are refused', async () => {
    const game = await createGame(installation, target, 'games');
    await cluster.kubectl('create', 'namespace', 'shop');
    await Promise.all([createPod('games', 'web'), createPod('shop', 'web')]);
    await expect.poll(readList).toEqual(['games']);
    await expect.poll(() => evictAs('admin', 'shop', 'web')).toBe('');
    expect(await evictAs('admin', 'games', 'web')).toBe('');
    await expect.poll(() => game.evict({ dryRun: ['All'] })).toMatchObject({ status: 500 });
    const refusal = { status: 500, body: { message: expect.stringContaining(UNANSWERED) } };
    expect([await game.evict(), await game.delete(), await game.deleteCollection()]).toMatchObject([
      refusal,
      refusal,
      refusal,
    ]);
    await createPod('games', 'other');
    await game.kubectl('delete', 'pod/other', '--wait=false');
    await game.patchMetadata({ annotations: { 'holdfast.dev/allow-removal-without-hook': 'true' } });
    expect(await game.delete()).toMatchObject({ status: 200 });
  });

  test('a namespace can be deleted, and then leaves the list', async () => {
    await createGame(installation, target, 'closing');
    await expect.poll(readList).toContain('closing');
    await cluster.kubectl('delete', 'namespace', 'closing');
    await expect.poll(readList).not.toContain('closing');
  });

  test('only the components that take a lost pod are exempt', async () => {
    const game = await createGame(installation, target, 'users');
    const remove = (user: string, name = `/${game.name}`) =>
      sendAs(user, ['delete', `--raw=/api/v1/namespaces/users/pods${name}?dryRun=All`]);
    const exempt = ['namespace-controller', 'pod-garbage-collector', 'device-taint-eviction-controller'];
    for (const user of [
      ...exempt.map((name) => `${CONTROLLERS}:${name}`),
      'system:kube-scheduler',
      'system:node:x',
      'janitor',
    ])
      expect(await remove(user), user).toBe('');
    const manager = 'system:kube-controller-manager';
    for (const user of [`${CONTROLLERS}:generic-garbage-collector`, `${CONTROLLERS}:node-controller`, manager])
      expect(await remove(user), user).toContain(UNANSWERED);
    expect(await remove(manager, '')).toBe('');
  });

  const disrupted = (reason: string) => ({
    conditions: [{ type: 'DisruptionTarget', status: 'True', reason, lastTransitionTime: new Date().toISOString() }],
  });
  const pending = (container: object) => ({
    phase: 'Pending',
    containerStatuses: [{ name: 'a', image: 'a', imageID: '', ready: false, restartCount: 0, ...container }],
  });
  const waiting = { state: { waiting: { reason: 'PodInitializing' } } };
  const RUNNING = { phase: 'Running' };

  test('a deletion is selected by the label, the controller and the state of its pod', async () => {
    const cases = [
      ['GameDeployment', 'protected', RUNNING, true],
      ['GameStatefulSet', 'players', RUNNING, true],
      ['GameDeployment', 'state', RUNNING, true],
      ['GameDeployment', 'guard', RUNNING, false],
      ['StatefulSet', 'guard', RUNNING, true],
      ['StatefulSet', 'protected', RUNNING, false],
      ['ReplicaSet', 'guard', { phase: 'Succeeded' }, false],
      ['ReplicaSet', 'guard', pending(waiting), false],
      ['ReplicaSet', 'guard', pending({ state: { running: {} } }), true],
      ['ReplicaSet', 'guard', pending({ ...waiting, lastState: { terminated: { exitCode: 1 } } }), true],
      ['ReplicaSet', 'guard', { ...RUNNING, ...disrupted('DeletionByTaintManager') }, true],
      ['ReplicaSet', 'guard', { ...RUNNING, ...disrupted('PreemptionByScheduler') }, false],
    ] as const;
    await cluster.kubectl('create', 'namespace', 'states');
    for (const [index, [kind, label, status, isHeld]] of cases.entries()) {
      const name = `pod-${index}`;
      const apiVersion = kind.startsWith('Game') ? 'tkex.tencent.com/v1alpha1' : 'apps/v1';
      const path = `/api/v1/namespaces/states/pods/${name}`;
      // Nothing schedules it. It gets its missing owner last, because the garbage collector then tries to delete it.
      await createPod(
        'states',
        name,
        { schedulerName: 'none' },
        { labels: { [`holdfast.dev/${label}`]: 'true' }, finalizers: ['example.com/keep'] },
      );
      expect(await installation.stack.api('PATCH', `${path}/status`, { status })).toMatchObject({ status: 200 });
      const ownerReferences = [{ apiVersion, kind, name, uid: name, controller: true }];
      await installation.stack.api('PATCH', path, {
        metadata: { ownerReferences },
      });
      const answer = await installation.stack.api('DELETE', `${path}?dryRun=All`);
      expect(answer.status, JSON.stringify(cases[index])).toBe(isHeld ? 500 : 200);
    }
  });

  test("a guard's pod is held before it has a label, by the guard's whole selector", async () => {
    const selector = {
      matchLabels: { app: 'world' },
      matchExpressions: [
        { key: 'region', operator: 'In' as const, values: ['eu', ''] },
        { key: 'role', operator: 'NotIn' as const, values: ['db'] },
        { key: 'example.com/game', operator: 'Exists' as const },
        { key: 'test', operator: 'DoesNotExist' as const },
      ],
    };
    const base = { app: 'world', region: 'eu', 'example.com/game': 'a' };
    const changes: Record<string, string>[] = [
      {},
      { region: '' },
      { region: 'us' },
      { role: 'db' },
      { role: 'e' },
      { test: '' },
      { app: 'shop' },
    ];
    const cases = [...changes.map((change) => ({ ...base, ...change })), { app: 'world', region: 'eu' }];
    await cluster.kubectl('create', 'namespace', 'guarded');
    const metadata = { namespace: 'guarded', name: 'world' };
    const spec = { selector, preDeleteHook: { templateName: 'save' } };
    await cluster.apply({ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata, spec });
    await expect.poll(readList).toContain('guarded');
    await controller.kill();
    const items = cases.map((labels, index) => {
      const own = { ...labels, case: `${index}` };
      const podSpec = { nodeName: 'node-1', containers: [{ name: 'a', image: 'a' }] };
      const spec = { selector: { matchLabels: own }, template: { metadata: { labels: own }, spec: podSpec } };
      return { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { ...metadata, name: `set${index}` }, spec };
    });
    await cluster.apply({ apiVersion: 'v1', kind: 'List', items });
    for (const [index, labels] of cases.entries()) {
      const path = `/api/v1/namespaces/guarded/pods/set${index}-0`;
      await expect.poll(() => installation.stack.api('GET', path)).toMatchObject({ body: { status: RUNNING } });
      const { status } = await installation.stack.api('DELETE', `${path}?dryRun=All`);
      expect(status, JSON.stringify(labels)).toBe(matchesLabelSelector(selector, labels) ? 500 : 200);
    }
    controller = await installation.controller(controllerEnv);
  });

  test('the API server evaluates the longest lists, and the leader restores its own', async () => {
    await controller.kill();
    const before = await readList();
    const names = Array.from({ length: 1_600 }, (_, index) =>
      podNamesOf('Deployment', { name: `${index}`.padStart(20, 'w') }),
    );
    const selectors = Array.from({ length: 5_000 }, (_, index) => `in,app,=w${index}`);
    const [manager, patch] = patchReach({ guarded: [...names, 'set1-0'] }, { guarded: selectors });
    const file = join(installation.stack.dir, 'reach.json');
    writeFileSync(file, patch!.slice('--patch='.length));
    await cluster.kubectl('patch', WEBHOOKS, manager!, `--patch-file=${file}`);
    expect((await readNames())?.get('guarded')).toHaveLength(1_601);
    const path = '/api/v1/namespaces/guarded/pods/set6-0?dryRun=All';
    await expect.poll(() => evictAs('admin', 'guarded', 'set4-0')).toBe('');
    expect(await evictAs('admin', 'guarded', 'set1-0')).toContain(UNANSWERED);
    expect(await evictAs('admin', 'guarded', 'x'.repeat(253))).toContain('not found');
    expect(await installation.stack.api('DELETE', path)).toMatchObject({ status: 200 });

    const webhooks = [
      { name: EVICTION_WEBHOOK, rules: null, matchConditions: [{ name: REACH_CONDITION, $patch: 'delete' }] },
    ];
    await cluster.kubectl('patch', WEBHOOKS, `--patch=${JSON.stringify({ webhooks })}`);
    controller = await installation.controller(controllerEnv);
    await expect.poll(readList).toEqual(before);
  });
});

describe('with an admission server', () => {
  beforeAll(async () => {
    const server = await installation.admission(serverEnv);
    await untilCalled(installation, 'default');
    return () => server.kill();
  });

  test("an eviction with a kubelet's credentials waits, and the budget does not hold an exempt user", async () => {
    const game = await createGame(installation, target, 'talos', { spec: { ...WITHOUT_HOOK, fleet: { maxPods: 1 } } });
    await game.claim();
    await game.kubectl('wait', `pdb/${IN_USE_BUDGET}`, '--for=create');
    await game.kubectl('wait', `pdb/${IN_USE_BUDGET}`, '--for=jsonpath={.status.currentHealthy}=1');
    expect(await evictAs('system:node:x', 'talos', game.name)).toContain('is claimed');
    expect(await evictAs('match"maker', 'talos', game.name)).toBe('');
    await game.kubectl('wait', `pdb/${IN_USE_BUDGET}`, '--for=delete');
  });

  test('preemption takes the empty server, although the one in use is newer', async () => {
    const room = { 'example.com/room': '2' };
    await installation.stack.api('PATCH', '/api/v1/nodes/node-1/status', {
      status: { capacity: room, allocatable: room },
    });
    const containers = [{ name: 'game', image: 'game:1', resources: { limits: { 'example.com/room': '1' } } }];
    const hall = gameDeployment('hall', 'game:1');
    Object.assign(hall.spec.template.spec, { containers, terminationGracePeriodSeconds: 1 });
    const listPods = async (): Promise<Pod[]> => (await cluster.get('pods', '--selector=app=hall')).items;
    async function scaleTo(replicas: number, known?: Pod): Promise<Pod> {
      await cluster.apply({ ...hall, spec: { ...hall.spec, replicas, fleet: { maxPods: replicas } } });
      const isNew = (pod: Pod) => isFree(pod) && pod.metadata.uid !== known?.metadata.uid;
      return await eventually('a new pod is free', async () => (await listPods()).find(isNew));
    }
    const older = await scaleTo(1);
    // Start times have whole seconds.
    await eventually('a second has passed', () => Date.now() > Date.parse(older.metadata.creationTimestamp!) + 2_000);
    const { name } = (await scaleTo(2, older)).metadata;
    const claim = {
      labels: { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: 'match-1' },
      annotations: { [CLAIMED_AT_ANNOTATION]: new Date().toISOString() },
    };
    await cluster.kubectl('patch', `pod/${name}`, `--patch=${JSON.stringify({ metadata: claim })}`);
    await cluster.kubectl('wait', `pdb/${IN_USE_BUDGET}`, '--for=create');
    await cluster.kubectl('wait', `pdb/${IN_USE_BUDGET}`, '--for=jsonpath={.status.currentHealthy}=1');

    await cluster.kubectl('create', 'priorityclass', 'important', '--value=1000');
    await createPod('default', 'important', { containers, priorityClassName: 'important' });
    await cluster.kubectl('wait', 'pod/important', '--for=condition=PodScheduled');
    const running = (await listPods()).filter(({ spec, metadata }) => spec.nodeName && !metadata.deletionTimestamp);
    expect(running.map((pod) => [pod.metadata.name, isClaimed(pod)])).toEqual([[name, true]]);

    await cluster.kubectl('delete', 'clusterrole/holdfast-protection');
    await cluster.kubectl('wait', `pdb/${IN_USE_BUDGET}`, '--for=delete');
  });
});
