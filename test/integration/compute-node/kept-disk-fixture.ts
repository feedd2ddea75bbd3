/** Two nodes with kept disks. The cleanup pods run on real files, which the node agent's code reports. */
import { randomUUID } from 'node:crypto';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { describeOwner } from '../../../apps/vm-agent/disk/owner-file.ts';
import * as names from '../../../core/compute-node/names.ts';
import { holdPodRef } from '../../../core/compute-node/pod/hold-pods.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeDisks, pods, secrets } from '../../../kubernetes/resource-types.ts';
import { NodeDisks } from '../../support/node-disks.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';

export const RUNNING = { phase: 'Running', bootCount: 1 };
export const HOLD = holdPodRef('node-1', 'hold');

export const [disks, otherDisks] = [new NodeDisks(), new NodeDisks()];
const DISKS_OF: Record<string, NodeDisks> = { 'node-1': disks, 'node-2': otherDisks };
export const node = { isShortOfSpace: false, heldPod: '' };
const received = new Set<string>();
const stopped = new AbortController();
export let plane: ControlPlane;
let reporting: Promise<void>;

export const agentOf = (name: string) => ({ namespace: names.SYSTEM_NAMESPACE, name: `agent-${name}` });

function runCleanup(pod: Pod): boolean {
  if (pod.metadata.name === node.heldPod) return false;
  DISKS_OF[pod.spec.nodeName!]!.run(pod);
  return true;
}

/** Creates the directory of a migration's target, once that has accepted a node-local disk. */
async function receive({ metadata, spec }: Pod) {
  const { labels = {}, annotations = {} } = metadata;
  const id = labels[names.INSTANCE_LABEL]!;
  const { transfer } = JSON.parse(annotations[names.POWER_STATUS_ANNOTATION] ?? '{}');
  if (transfer?.state !== 'accepted' || received.has(id) || !JSON.stringify(spec).includes(names.DISK_ROOT)) return;
  const { data = {} } = await plane.client.get(secrets, metadata);
  const { namespace } = JSON.parse(atob(data[names.GUEST_CONFIG_KEY]!));
  received.add(id);
  const owner = JSON.parse(describeOwner(JSON.parse(annotations[names.DEFINITION_ANNOTATION]!)));
  DISKS_OF[spec.nodeName!]!.add(id, { ...owner, namespace });
}

async function report() {
  for (const pod of await plane.vmPods()) await receive(pod);
  for (const [name, own] of Object.entries(DISKS_OF)) {
    const { metadata } = await plane.client.get(pods, agentOf(name));
    const before = metadata.annotations?.[names.NODE_REPORT_ANNOTATION] ?? '';
    const after = JSON.stringify({ ...JSON.parse(before), disks: own.list(), isShortOfSpace: node.isShortOfSpace });
    const annotations = { [names.NODE_REPORT_ANNOTATION]: after };
    if (after !== before) await plane.client.patch(pods, metadata, mergePatch({}, { metadata: { annotations } }));
  }
}

async function keepReporting() {
  while (!stopped.signal.aborted) {
    await report().catch((error: unknown) => {
      if (!isApiError(error)) throw error;
    });
    await pause(250, stopped.signal);
  }
}

export const listDisks = async () => (await plane.client.list(computeDisks)).items;
export const specOf = async (id: string) => (await listDisks()).find(({ metadata }) => metadata.name === id)?.spec;
export const whenListed = (id: string, spec: object) => expect.poll(() => specOf(id)).toMatchObject(spec);
export const whenNoCleanup = () =>
  expect.poll(() => plane.kubectl('get', 'pods', '-n', names.SYSTEM_NAMESPACE, '-o=name')).not.toContain('pod/disk-');
export const from = (disk: string) => ({ image: undefined, root: { disk } });
export const like = (text: string) => expect.stringContaining(text);
export const erase = (...ids: string[]) => plane.kubectl('delete', 'computedisk', ...ids, '--wait=false');

/** On node-1, because node-2 is cordoned. */
export async function boot(name: string, namespace = 'default', spec: object = {}): Promise<string> {
  await plane.createVm(`${namespace}/${name}`, spec);
  const id = (await plane.whenStatus(`${namespace}/${name}`, RUNNING)).placement?.instanceId ?? '';
  const { annotations = {} } = (await plane.vmPods(name))[0]!.metadata;
  disks.add(id, { namespace, ...JSON.parse(describeOwner(JSON.parse(annotations[names.DEFINITION_ANNOTATION]!))) });
  return id;
}

/** A disk that an earlier VM left on node-1. */
export async function leave(namespace = 'default'): Promise<string> {
  const id = randomUUID();
  disks.add(id, { namespace, name: 'old' });
  await whenListed(id, { state: 'Retained' });
  return id;
}

export function createLocalVolume(
  storageClassName: string,
  hostname: string,
  persistentVolumeReclaimPolicy = 'Retain',
) {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [hostname] }];
  const spec = {
    ...{
      storageClassName,
      persistentVolumeReclaimPolicy,
      capacity: { storage: '2Gi' },
      accessModes: ['ReadWriteOnce'],
      hostPath: { path: '/unused' },
    },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
  };
  // No such provisioner runs, so a volume that is to be deleted stays Released.
  const metadata = { name: randomUUID(), annotations: { 'pv.kubernetes.io/provisioned-by': 'example.com/none' } };
  return plane.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata, spec });
}

/** The claim of a deleted VM, on a volume of node-1. */
export async function leaveClaim(name: string): Promise<string> {
  await createLocalVolume(name, 'node-1');
  await plane.createVm(name, { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: name } });
  const { podName = '' } = await plane.whenStatus(name, RUNNING);
  await plane.deleteVms(name);
  await whenListed(podName, { state: 'Retained', sizeMiB: 2048, node: 'node-1' });
  return podName;
}

/** The simulated node agents belong to no DaemonSet. */
export async function drain(): Promise<void> {
  await expect.poll(() => findObject(plane.client, pods, HOLD)).toMatchObject({ status: { phase: 'Running' } });
  const flags = ['--force', '--delete-emptydir-data', `--pod-selector=!${names.NODE_AGENT_LABEL}`];
  await plane.kubectl('drain', 'node-1', ...flags);
}

/** Starts the control plane for a file, and clears it after each test. */
export function useKeptDisks(): void {
  beforeAll(async () => {
    plane = await startControlPlane({ nodes: 2, agents: { runCleanup } });
    await plane.kubectl('cordon', 'node-2');
    reporting = keepReporting();
  });
  afterEach(async () => {
    Object.assign(node, { isShortOfSpace: false, heldPod: '' });
    await plane.kubectl('uncordon', 'node-1');
    for (const kind of ['computenodes', 'pvc']) await plane.kubectl('delete', kind, '--all', '--all-namespaces');
    for (const each of [disks, otherDisks]) each.clear();
    await expect.poll(listDisks).toEqual([]);
    await expect
      .poll(async () => (await plane.client.list(pods, { labelSelector: names.HOLD_LABEL })).items)
      .toEqual([]);
    await plane.kubectl('cordon', 'node-2');
  });
  afterAll(async () => {
    stopped.abort();
    await reporting;
    await plane?.stop();
    for (const each of [disks, otherDisks]) each.remove();
  });
}
