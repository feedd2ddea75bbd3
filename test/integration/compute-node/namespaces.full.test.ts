/** VMs and Releases under a controller that has only the Roles of the chart's value `namespaces`. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { type Cron, parseCron } from '../../../core/backups/schedule/cron.ts';
import { NODE_REPORT_ANNOTATION, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { writeControllerKubeconfig } from '../../../tools/devstack/operator.ts';
import { ensureSchedule, listSchedules } from '../../../workers/backups/schedule/temporal-schedules.ts';
import { eventually } from '../../support/eventually.ts';
import { NodeDisks } from '../../support/node-disks.ts';
import { IMAGE } from '../install/render-chart.ts';
import { bindMemberRole, createMemberAccount, kubeconfigSecret } from '../release/clusters-account.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import { IMAGE_VALUES } from '../vm-install/settings.ts';
import { createBackup, createVolume, SIZED, whenBackup } from './backup-fixture.ts';
import { type ControlPlane, startControlPlane, type VmCluster } from './fixture.ts';

const LISTED = ['default', 'neighbor', 'leaving'];
const RUNNING = { phase: 'Running' };
const ON_NODE_1 = { placement: { nodeName: 'node-1' } };

const disks = new NodeDisks();
let plane: ControlPlane;

/** Applies the chart's CRDs, roles and policies. The tests run the controller. */
async function install(cluster: VmCluster) {
  for (const name of ['holdfast-system', 'neighbor', 'leaving', 'unlisted'])
    await cluster.kubectl('create', 'namespace', name);
  const values = { image: IMAGE, namespaces: LISTED, vm: { enabled: true, ...IMAGE_VALUES } };
  const text = await cluster.helm(['template', 'holdfast', 'deploy/chart', '--namespace=holdfast-system'], values);
  const objects = parseAllDocuments(text).map((document) => document.toJS());
  await cluster.apply(listOf(objects.filter((each) => /^(Custom|ServiceAccount|ValidatingAdm)|Role/.test(each?.kind))));
  await cluster.kubectl('wait', '--for=condition=Established', 'crd', '--all');
  return { KUBECONFIG: await writeControllerKubeconfig(cluster.stack) };
}

beforeAll(async () => {
  plane = await startControlPlane({
    nodes: 2,
    flags: [`--namespaces=${LISTED}`, '--vm-scheduling-seconds=8', '--register-search-attributes'],
    prepare: install,
    agents: {
      runCleanup(pod) {
        disks.run(pod);
        return true;
      },
    },
  });
});
afterAll(async () => {
  await plane?.stop();
  disks.remove();
});

async function reportDisks() {
  const agent = { namespace: SYSTEM_NAMESPACE, name: 'agent-node-1' };
  const before = JSON.parse((await plane.client.get(pods, agent)).metadata.annotations![NODE_REPORT_ANNOTATION]!);
  const annotations = { [NODE_REPORT_ANNOTATION]: JSON.stringify({ ...before, disks: disks.list() }) };
  await plane.client.patch(pods, agent, mergePatch({}, { metadata: { annotations } }));
}

/** The owners get a version that is not served, so the garbage collector leaves the copies. */
function copyOf({ metadata, status: _, ...rest }: KubernetesObject & { status?: object; spec?: object }) {
  const { name, labels, annotations } = metadata;
  const ownerReferences = metadata.ownerReferences?.map((owner) => ({ ...owner, apiVersion: 'holdfast.dev/v9' }));
  // No scheduler has this name, so a copy takes no room, and nothing else writes to it.
  const spec = rest.kind === 'Pod' ? { ...rest.spec, nodeName: undefined, schedulerName: 'none' } : rest.spec;
  return { ...rest, spec, metadata: { namespace: 'neighbor', name, labels, annotations, ownerReferences } };
}

const readCopies = async (kinds: string) =>
  (await plane.get(kinds, '--namespace=neighbor', '--show-managed-fields')).items.map(
    ({ metadata }: KubernetesObject & { metadata: { managedFields: { manager: string }[] } }) => [
      metadata.name,
      metadata.deletionTimestamp,
      metadata.managedFields.filter(({ manager }) => manager.startsWith('holdfast')),
    ],
  );

test('copies in another namespace change nothing for a VM, its backup, its disk and a Release', async () => {
  await plane.createVm('db', { ...SIZED, ...ON_NODE_1, deletionPolicy: 'Retain' });
  const id = (await plane.whenStatus('db', RUNNING)).placement!.instanceId;
  disks.add(id, { namespace: 'default', name: 'db' });
  await reportDisks();
  await createVolume(plane, 'first');
  await createBackup(plane, 'first', 'db');
  await whenBackup(plane, 'first', { phase: 'Completed' });
  const release = async (version: string) => {
    await plane.apply(aMember('world', { release: 'shards', ring: 'any', version }));
    await plane.apply(aRelease('shards', version, [ringStage('any')]));
    await untilRelease(plane, 'shards', 'ReleaseCompleted');
  };
  await release('1');

  await plane.kubectl('create', 'serviceaccount', AGENT_ACCOUNT, '--namespace=neighbor');
  // Otherwise the copy of a VM's pod would be refused.
  await plane.kubectl('label', 'namespace', 'neighbor', 'holdfast.dev/allow-privileged-pods=true');
  const kinds = 'pods,pvc,secrets,pdb,controllerrevisions';
  await plane.apply(listOf((await plane.get(kinds)).items.map(copyOf)));
  const copies = await readCopies(kinds);
  await release('2');
  await plane.kubectl('delete', 'computenodebackup', 'first');
  await plane.deleteVms('db');
  const disk = await eventually('the disk is listed', () => plane.get(`computedisk/${id}`));
  expect(disk.spec.state).toBe('Retained');
  await plane.createVm('heir', { image: undefined, root: { disk: id } });
  await plane.whenStatus('heir', RUNNING);

  expect(await readCopies(kinds)).toEqual(copies);

  // These copies are the second namespace's own workloads, and are served as such.
  await plane.apply(listOf((await plane.get('computenodes,gamedeployments,releases')).items.map(copyOf)));
  const refused = await plane.whenStatus('neighbor/heir', { reason: 'DiskNotFound' });
  expect(refused.message).not.toMatch(/default|in use/);
  await release('3');
  await plane.whenStatus('heir', RUNNING);
  const { items } = await plane.get('events,computenodes,releases');
  expect(JSON.stringify(items)).not.toContain('neighbor');
});

test("a VM ends up elsewhere if an unlisted namespace's pod has filled its node", async () => {
  await plane.createVm('probe');
  const { node: nodeName } = (await plane.whenStatus('probe', RUNNING)).placement!;
  await plane.deleteVms('probe');
  const { memory } = (await plane.get(`node/${nodeName}`)).status.allocatable;
  await plane.kubectl('cordon', nodeName === 'node-1' ? 'node-2' : 'node-1');
  const containers = [{ name: 'app', image: 'app', resources: { requests: { memory } } }];
  await plane.client.create(pods, {
    metadata: { namespace: 'unlisted', name: 'large' },
    spec: { nodeName, containers },
  });
  await plane.createVm('web');
  expect((await plane.whenStatus('web', { reason: 'Unschedulable' })).message).toContain('Insufficient memory');
  await plane.kubectl('uncordon', 'node-1', 'node-2');
  expect((await plane.whenStatus('web', RUNNING)).placement?.node).not.toBe(nodeName);
  await plane.kubectl('delete', 'pod', 'large', '--namespace=unlisted');
});

test("a listed namespace goes after its VMs and its ComputeDisks, and an unlisted one's disk is not listed", async () => {
  await plane.createVm('leaving/db', ON_NODE_1);
  const id = (await plane.whenStatus('leaving/db', RUNNING)).placement!.instanceId;
  const foreign = '00000000-0000-4000-8000-000000000000';
  disks.add(id, { namespace: 'leaving', name: 'db' });
  disks.add(foreign, { namespace: 'unlisted', name: 'db' });
  await reportDisks();
  await expect(plane.kubectl('delete', 'namespace', 'leaving')).rejects.toThrow('First delete ComputeNode db');
  await plane.deleteVms('leaving/db');
  await expect
    .poll(() => plane.kubectl('delete', 'namespace', 'leaving', '--dry-run=server').catch(String))
    .toContain(`First delete ComputeDisk ${id}, which erases that disk,`);
  await plane.kubectl('delete', 'computedisk', id, '--namespace=leaving', '--wait=false');
  await expect.poll(() => disks.find(id)).toBeUndefined();
  await reportDisks();
  await eventually('the namespace is deleted', () => plane.kubectl('delete', 'namespace', 'leaving'));
  // The open watches outlast the Role, so only a new controller finds them refused.
  await plane.controllers[0]!.stop();
  await plane.startController();
  const late = '11111111-0000-4000-8000-000000000000';
  disks.add(late, { namespace: 'leaving', name: 'late' });
  await reportDisks();
  const listed = await eventually('the disk is listed', () => plane.get(`computedisk/${late}`, '-n', SYSTEM_NAMESPACE));
  expect(listed.spec.reason).toBe('NamespaceGone');
  await plane.kubectl('delete', 'computedisk', late, '-n', SYSTEM_NAMESPACE, '--wait=false');
  await expect.poll(() => disks.find(late)).toBeUndefined();
  expect(disks.find(foreign)).toBeDefined();
  expect(JSON.stringify(await plane.get('computedisks', '--all-namespaces'))).not.toContain(foreign);
  await plane.createVm('later');
  await plane.whenStatus('later', RUNNING);
});

test('a new leader deletes the Temporal Schedule of a deleted object only in a listed namespace', async () => {
  await plane.controllers.at(-1)!.stop();
  const cron = parseCron('0 0 1 1 *', 'UTC') as Cron;
  const keys = ['unlisted', 'default'].map((namespace) => ({ namespace, name: 'nightly' }));
  for (const key of keys) await ensureSchedule(plane.temporal, key, cron);
  await expect.poll(() => listSchedules(plane.temporal)).toHaveLength(2);
  await plane.startController();
  await expect.poll(() => listSchedules(plane.temporal)).toEqual([keys[0]]);
});

test('a Release says that its kubeconfig leads to an unlisted namespace of this cluster', async () => {
  const account = await createMemberAccount(plane.stack, 'unlisted', 'hub');
  await bindMemberRole(plane.stack, 'unlisted', 'hub');
  await plane.apply(kubeconfigSecret('here', account.kubeconfig));
  const clusters = [{ name: 'here', kubeconfigSecret: 'here', namespace: 'unlisted' }];
  await plane.apply(aRelease('outside', '1', [{ name: 'all', clusters: ['here'] }], { clusters }));
  const { message } = await untilRelease(plane, 'outside', 'InvalidKubeconfig');
  expect(message).toContain('Holdfast does not serve namespace unlisted');
});

test("a member cluster's kubeconfig is read in Holdfast's own namespace, and not in an unlisted one", async () => {
  const stringData = { kubeconfig: JSON.stringify(await plane.memberKubeconfig()) };
  const connectFrom = async (namespace: string, reason: string) => {
    await plane.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'east' }, stringData });
    const spec = { availabilityZone: 'a', kubeconfigSecretRef: { namespace, name: 'east' } };
    await plane.apply({ apiVersion: COMPUTE_API_VERSION, kind: 'ComputeCluster', metadata: { name: 'east' }, spec });
    await expect.poll(async () => (await plane.get('computecluster/east')).status?.conditions[0].reason).toBe(reason);
  };
  await connectFrom('unlisted', 'SecretNotFound');
  await connectFrom('holdfast-system', 'Ready');
});
