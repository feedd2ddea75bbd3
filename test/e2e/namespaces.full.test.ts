/** The chart, confined to `default` and `team-b`. The tests depend on their order. */
import { expect, test, vi } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { gameWorkload } from '../../tools/devstack/arena/workload.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { readAuditLog } from '../support/audit/audit-log.ts';
import { readRefusals } from '../support/audit/refusals.ts';
import { commandsFor } from '../support/commands.ts';
import { describeWith } from '../support/prerequisites.ts';
import { ARENA, RELEASE, readMatches, SYSTEM, startPausedCanary, useChart } from './chart.ts';
import { arenaFleet, claimAndJoin, waitForRemoval } from './fleet.ts';

const VALUES = {
  namespaces: ['default', 'team-b'],
  allocator: { namespaces: ['default', 'team-b'], replicas: 1 },
  deployments: { mode: 'opt-in' },
  replicas: 1,
};

describeWith(VM_PREREQUISITES, 'the chart for two namespaces', () => {
  const cluster = useChart(1, VALUES, {
    audit: 'holdfast',
    async beforeInstall({ kubectl }) {
      for (const name of ['team-b', 'team-c']) await kubectl('create', 'namespace', name);
    },
  });
  const applyIn = (namespace: string) => commandsFor(cluster.stack.env, namespace).apply(gameWorkload('lobby'));
  const serve = (list: string) =>
    cluster.helm(['upgrade', ...RELEASE, '--reuse-values', `--set-json=namespaces=${list}`]);
  const listPods = async (namespace: string) =>
    (await cluster.get('pods', `--namespace=${namespace}`)).items.map(({ metadata }: Pod) => metadata.uid);

  test('a canary with a hook completes, and the second namespace is served', async () => {
    await Promise.all([applyIn('team-b'), applyIn('team-c')]);
    const before = await startPausedCanary(cluster);
    await cluster.holdfast('resume', ARENA);
    await cluster.holdfast('status', ARENA);
    const updated = before.map(({ uid, score }) => ({ uid, score, version: 2, saves: 1 }));
    expect(await readMatches(cluster)).toMatchObject(updated);
    await cluster.holdfast('status', 'gd/lobby', '--namespace=team-b');
  });

  test('a drain waits for the match of a fleet', async () => {
    await cluster.apply(arenaFleet('match'));
    const { pod, player } = await claimAndJoin(cluster, 'match');
    const node = (await cluster.get(`pod/${pod}`)).spec.nodeName;
    const onExit = vi.fn();
    const drain = cluster.kubectl('drain', node, '--pod-selector=app=match');
    drain.then(onExit, onExit);
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: pod } };
    await expect.poll(async () => (await cluster.get(`node/${node}`)).spec.unschedulable).toBe(true);
    const refusal = await cluster.stack.api('POST', `/api/v1/namespaces/default/pods/${pod}/eviction`, eviction);
    expect(refusal.status).toBe(429);
    expect(await player.send('hit sword')).toBe('damage 10, score 10');
    expect(onExit).not.toHaveBeenCalled();

    player.close();
    expect(await drain).toContain(`node/${node} drained`);
    await waitForRemoval(cluster, pod);
    await cluster.kubectl('uncordon', node);
  });

  test.each(['holdfast', 'holdfast-admission'])('%s may do nothing in other namespaces', async (account) => {
    const canI = (...args: string[]) =>
      cluster.kubectl('auth', 'can-i', `--as=system:serviceaccount:holdfast-system:${account}`, ...args);
    const namespaced = (await cluster.kubectl('api-resources', '--namespaced', '--output=name')).trim().split('\n');
    const listNamespaced = async (namespace: string) =>
      (await canI('--list', '--no-headers', `--namespace=${namespace}`))
        .split('\n')
        .filter((line) => namespaced.includes(line.split(/[ /]/)[0]!))
        // Every user has this, through holdfast-lease-reader.
        .filter((line) => !/^leases\S+ +\[\] +\[holdfast\] +\[list\]$/.test(line));
    expect(await listNamespaced('team-b')).not.toEqual([]);
    for (const namespace of ['team-c', 'kube-system']) {
      expect(await listNamespaced(namespace)).toEqual([]);
      for (const request of ['get secrets', 'get pods', 'patch configmaps', 'create jobs', 'create rolebindings'])
        await expect(canI(...request.split(' '), `--namespace=${namespace}`)).rejects.toThrow(/\bno\b/);
    }
  });

  test('an object elsewhere is untouched, and only the doctor names it', async () => {
    expect(await cluster.get('gamedeployment/lobby', '--namespace=team-c')).toHaveProperty('status', {
      observedGeneration: -1,
    });
    expect(await listPods('team-c')).toEqual([]);
    expect(await cluster.holdfast('doctor')).toContain('and so ignores gamedeployment/lobby -n team-c');
    expect(JSON.stringify(await readAuditLog(cluster.stack.auditLogPath))).not.toContain('/team-c');
  });

  test('the leader lists the namespaces with servers, and a budget belongs to the Role of its namespace', async () => {
    const [server] = (await cluster.get('pods', SYSTEM, '--selector=app.kubernetes.io/component=admission')).items;
    const { name } = server.metadata;
    // The webhook for the last replica reads the pod in Holdfast's own namespace.
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    await cluster.stack.api('POST', `/api/v1/namespaces/holdfast-system/pods/${name}/eviction`, eviction);
    expect(JSON.stringify(await cluster.get('validatingwebhookconfiguration/holdfast'))).toMatch(
      /namespace in \[\\"default\\"/,
    );
    const { player } = await claimAndJoin(cluster, 'match');
    const listBudgets = async () => (await cluster.get('poddisruptionbudgets')).items;
    const budget = { metadata: { ownerReferences: [{ kind: 'Role', name: 'holdfast-protection' }] } };
    await expect.poll(listBudgets).toMatchObject([budget]);
    player.close();
    await expect.poll(listBudgets).toEqual([]);
  });

  test('no request of Holdfast was refused', async () => {
    expect(await readRefusals(cluster.stack.auditLogPath)).toEqual([]);
  });

  test('upgrades to the whole cluster and back keep the running pods', async () => {
    const matches = await readMatches(cluster);
    await serve('[]');
    await cluster.holdfast('status', 'gd/lobby', '--namespace=team-c');
    const pods = await listPods('team-c');
    await serve('["default","team-b"]');
    const listControllers = () => cluster.get('pods', SYSTEM, '--selector=app.kubernetes.io/component=controller');
    await expect.poll(async () => (await listControllers()).items).toHaveLength(1);
    await cluster.kubectl('scale', 'gd/lobby', '--namespace=team-b', '--replicas=2');
    await expect.poll(() => listPods('team-b')).toHaveLength(2);
    expect(await listPods('team-c')).toEqual(pods);
    expect(await readMatches(cluster)).toEqual(matches);
  });
});
