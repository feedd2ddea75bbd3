/** `holdfast move` with the real volume binder, StatefulSet controller and Helm. The test plays Holdfast's controller and the scheduler. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { MOVE } from '../../../core/backups/worlds/move.ts';
import { WORLD_ANNOTATION } from '../../../core/backups/worlds/observation.ts';
import { HOSTNAME_LABEL } from '../../../core/well-known-keys.ts';
import { HOLDFAST_API_VERSION, LOCK_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { PersistentVolumeClaim } from '../../../crds/kubernetes.ts';
import { backupAuthorPolicyObjects, lockPolicyObjects } from '../../../deploy/manifests/backups.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { offsite } from '../../support/fixtures/backup-schedules.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';

let stack: Devstack;
let admin: Commands;

const CLAIM = {
  accessModes: ['ReadWriteOnce'],
  storageClassName: 'local',
  resources: { requests: { storage: '1Gi' } },
};
const containers = [{ name: 'game', image: 'game:1', volumeMounts: [{ name: 'data', mountPath: '/data' }] }];
const volumesOf = (claimName: string) => [{ name: 'data', persistentVolumeClaim: { claimName } }];

function workload(kind: string, name: string, podSpec: object, spec: object = {}) {
  const labels = { app: name, game: 'true' };
  const template = { metadata: { labels }, spec: { containers, ...podSpec } };
  const selector = { matchLabels: labels };
  return { apiVersion: 'apps/v1', kind, metadata: { name }, spec: { replicas: 1, selector, template, ...spec } };
}

const claimOf = (name: string, labels: object = {}, spec: object = {}) => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name, labels },
  spec: { ...CLAIM, ...spec },
});

/** As a provisioner does. */
async function provision(claim: string, node: string, name = `${node}-${claim}`): Promise<void> {
  const { namespace, uid } = (await eventually(`claim ${claim} exists`, () => admin.get(`pvc/${claim}`))).metadata;
  const matchExpressions = [{ key: HOSTNAME_LABEL, operator: 'In', values: [node] }];
  const spec = {
    accessModes: CLAIM.accessModes,
    storageClassName: 'local',
    capacity: { storage: '1Gi' },
    persistentVolumeReclaimPolicy: 'Delete',
    csi: { driver: 'local.example.com', volumeHandle: name },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    claimRef: { namespace, name: claim, uid },
  };
  const metadata = { name, annotations: { 'pv.kubernetes.io/provisioned-by': 'local.example.com' } };
  await admin.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata, spec });
  await eventually(`claim ${claim} is bound`, async () => (await admin.get(`pvc/${claim}`)).status.phase === 'Bound');
}

function installChart(version: string): Promise<string> {
  const chart = join(stack.dir, 'chart');
  mkdirSync(join(chart, 'templates'), { recursive: true });
  writeFileSync(join(chart, 'Chart.yaml'), JSON.stringify({ apiVersion: 'v2', name: 'game', version }));
  const objects = [claimOf('chart', { version }), workload('Deployment', 'chart', { volumes: volumesOf('chart') })];
  writeFileSync(join(chart, 'templates/all.yaml'), objects.map((each) => JSON.stringify(each)).join('\n---\n'));
  return admin.helm(['upgrade', '--install', 'game', chart]);
}

const findBackup = (what: string, matches: (backup: ComputeNodeBackup) => unknown): Promise<ComputeNodeBackup> =>
  eventually(what, async () => (await admin.get('computenodebackups')).items.find(matches));

function setStatus({ metadata }: ComputeNodeBackup, status: object): Promise<string> {
  const patch = JSON.stringify({ status: { reason: null, message: null, ...status } });
  return admin.kubectl(
    'patch',
    'computenodebackup',
    metadata.name,
    '--subresource=status',
    '--type=merge',
    '-p',
    patch,
  );
}

async function copy(claim: string, app: string, node: string): Promise<void> {
  const backup = await findBackup(`${claim} is locked`, ({ spec }) => spec.claim === claim);
  await admin.kubectl('delete', 'pods', `--selector=app=${app}`, '--wait=false');
  await setStatus(backup, { phase: 'Completed' });
  const restore = await findBackup(`${claim} is restored`, ({ spec }) => spec.restore?.backup === backup.metadata.name);
  await provision(restore.spec.claim!, node, `${node}-copy-of-${claim}`);
  if (node === 'new') await setStatus(restore, { phase: 'Skipped', restore: { phase: 'Completed' } });
}

beforeAll(async () => {
  stack = await startTestCluster(['kube-controller-manager']);
  admin = commandsFor(stack.env, NAMESPACE);
  const selector = { matchLabels: { game: 'true' } };
  const items = [
    ...lockPolicyObjects(),
    ...backupAuthorPolicyObjects(),
    ...['old', 'new'].map((name) => ({
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name, labels: { [HOSTNAME_LABEL]: name } },
    })),
    {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name: 'local' },
      provisioner: 'local.example.com',
      volumeBindingMode: 'WaitForFirstConsumer',
    },
    offsite(),
    {
      apiVersion: HOLDFAST_API_VERSION,
      kind: 'PlayerGuard',
      metadata: { name: 'games' },
      spec: { selector, players: { protocol: 'A2S', port: 27015 } },
    },
    workload('StatefulSet', 'set', {}, { volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: CLAIM }] }),
    workload('Deployment', 'directory', {
      nodeName: 'old',
      volumes: [{ name: 'data', hostPath: { path: '/srv/world' } }],
    }),
    workload('Deployment', 'pinned', { nodeSelector: { [HOSTNAME_LABEL]: 'old' }, volumes: volumesOf('pinned') }),
    claimOf('pinned'),
    workload('Deployment', 'named', { volumes: volumesOf('named') }),
    claimOf('named', {}, { volumeName: 'old-named' }),
    workload('Deployment', 'shared', { volumes: volumesOf('shared') }),
    claimOf('shared'),
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'browser' },
      spec: { containers, volumes: volumesOf('shared') },
    },
  ];
  await eventually('the objects are accepted', () => admin.apply({ apiVersion: 'v1', kind: 'List', items }));
  await installChart('1.0.0');
  await Promise.all(['chart', 'data-set-0', 'pinned', 'named', 'shared'].map((claim) => provision(claim, 'old')));
});
afterAll(() => stack?.stop());

test('it names what it cannot move, and changes nothing without consent', async () => {
  const { code, stdout, stderr } = await admin.tryHoldfast('move', '--node=old', '--dry-run');
  expect(code).toBe(1);
  expect(stdout).toBe(
    ['chart', 'data-set-0'].map((claim) => `${NAMESPACE}/${claim}: moves through repository offsite\n`).join(''),
  );
  expect(stderr).toMatch(/directory \/srv\/world .*hostPath/);
  expect(stderr).toMatch(/claim pinned .*no other node/);
  expect(stderr).toMatch(/claim named .*spec.volumeName/);
  expect(stderr).toMatch(/claim shared .*pod browser writes/);
  expect((await admin.tryHoldfast('move', '--node=old')).stderr).toContain('add --yes');
  expect((await admin.tryHoldfast('move', '--node=odl')).stderr).toContain('--node: there is no node odl');
  expect((await admin.tryHoldfast('move', '--node=old', '--repository=x')).stderr).toContain('--repository is "x"');
  expect((await admin.get('computenodebackups')).items).toEqual([]);
  expect((await admin.get('node/old')).spec.unschedulable).toBeUndefined();
  await admin.kubectl('delete', 'deployments', 'directory', 'pinned', 'named', 'shared');
});

test('it stops no server for a user who could not end the move', async () => {
  const resources = 'nodes,persistentvolumes,persistentvolumeclaims,pods,deployments.apps,statefulsets.apps';
  const own = 'gamedeployments,gamestatefulsets,playerguards,computenodebackups,computebackuprepositories';
  await admin.kubectl('create', 'clusterrole', 'reader', '--verb=get,list', `--resource=${resources},${own}`);
  await admin.kubectl(
    'create',
    'clusterrolebinding',
    'reader',
    '--clusterrole=reader',
    `--serviceaccount=${NAMESPACE}:ada`,
  );
  await admin.kubectl('create', 'serviceaccount', 'ada');
  const config = parse(readFileSync(stack.kubeconfig, 'utf8'));
  config.users[0].user = { token: (await admin.kubectl('create', 'token', 'ada')).trim() };
  const path = join(stack.dir, 'ada.kubeconfig');
  writeFileSync(path, JSON.stringify(config));
  const move = async () => (await admin.tryHoldfast('move', '--node=old', '--yes', `--kubeconfig=${path}`)).stderr;
  await eventually('the role applies', move, { until: (text) => text.includes('may not patch persistentvolumes,') });
  expect((await admin.get('computenodebackups')).items).toEqual([]);
});

test('a copy on the same node is refused, the next run ends without the Node, and Helm can upgrade', async () => {
  const before: PersistentVolumeClaim[] = await Promise.all([admin.get('pvc/chart'), admin.get('pvc/data-set-0')]);
  const impatient = await admin.tryHoldfast('move', '--node=old', '--yes', '--timeout=1s');
  expect(impatient.stdout).toContain('node/old cordoned');
  expect(impatient.stderr).toMatch(/chart: --timeout has passed.*holdfast unlock chart/);

  const [first] = await Promise.all([
    admin.tryHoldfast('move', '--node=old', '--yes'),
    copy('chart', 'chart', 'new'),
    copy('data-set-0', 'set', 'old'),
  ]);
  expect(first.stdout).toContain('kubectl delete pv old-chart');
  expect(first.stderr).toMatch(/data-set-0: The new volume .* is on node old too.*holdfast unlock data-set-0/);
  expect(first.code).toBe(1);

  await admin.kubectl('delete', 'node', 'old');
  const [second] = await Promise.all([
    admin.holdfast('move', '--node=old', '-A', '--yes'),
    copy('data-set-0', 'set', 'new'),
  ]);
  expect(second).toContain('data-set-0: continues its move');

  for (const { metadata } of before) {
    const { name, labels, annotations, uid } = metadata;
    expect(await admin.get(`pvc/${name}`)).toMatchObject({
      metadata: { labels, annotations: { ...annotations, [WORLD_ANNOTATION]: uid } },
      spec: { volumeName: `new-copy-of-${name}` },
      status: { phase: 'Bound' },
    });
    expect((await admin.get(`pv/old-${name}`)).spec.persistentVolumeReclaimPolicy).toBe('Retain');
    expect((await admin.get(`pv/new-copy-of-${name}`)).spec.persistentVolumeReclaimPolicy).toBe('Delete');
  }
  for (const label of [MOVE, LOCK_LABEL])
    expect(await admin.kubectl('get', 'computenodebackups,pv', `--selector=${label}`, '-o', 'name')).toBe('');
  await installChart('2.0.0');
  expect((await admin.get('pvc/chart')).metadata.labels.version).toBe('2.0.0');
});
