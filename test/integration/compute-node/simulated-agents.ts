/** Stands in for the node agents, the VM agents and the cleanup pods on kwok's nodes, where no container runs. */

import { PROTOCOL } from '../../../core/compute-node/agent-protocol.ts';
import { DISCARDED_LABEL } from '../../../core/compute-node/disks/discarded-claim.ts';
import * as names from '../../../core/compute-node/names.ts';
import {
  DISK_MISSING,
  type NodeReport,
  type PowerRequest,
  type PowerStatus,
} from '../../../core/compute-node/protocol.ts';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { nodes, pods } from '../../../kubernetes/resource-types.ts';
import { BEHAVIOR_LABEL, simulateSnapshot, simulateTransfer } from './simulated-transfer.ts';

/** Two NUMA nodes with 4 CPUs each. */
const REPORT: NodeReport = {
  accelerator: 'tcg',
  disks: [],
  protocol: PROTOCOL,
  isShortOfSpace: false,
  numaNodes: [
    { id: 0, cpus: [0, 1, 2, 3], memoryMiB: 8192 },
    { id: 1, cpus: [4, 5, 6, 7], memoryMiB: 8192 },
  ],
};

export function setDevices(client: KubernetesClient, name: string, count: number) {
  const resources = { [names.DEVICES_RESOURCE]: String(count) };
  const status = { capacity: resources, allocatable: resources };
  return client.patch(nodes, { name }, mergePatch({}, { status }), { subresource: 'status' });
}

export async function createNodeAgent(client: KubernetesClient, nodeName: string) {
  await setDevices(client, nodeName, 100);
  // restic pods select this label, which a kubelet would set.
  const labels = { 'kubernetes.io/arch': 'amd64' };
  await client.patch(nodes, { name: nodeName }, mergePatch({}, { metadata: { labels } }));
  await client.create(pods, {
    metadata: {
      namespace: names.SYSTEM_NAMESPACE,
      name: `agent-${nodeName}`,
      labels: { [names.NODE_AGENT_LABEL]: 'true' },
      annotations: { [names.NODE_REPORT_ANNOTATION]: JSON.stringify(REPORT) },
    },
    spec: {
      nodeName,
      serviceAccountName: AGENT_ACCOUNT,
      tolerations: [{ operator: 'Exists' }],
      initContainers: [{ name: names.VM_CONTAINER, image: 'example/vm-runtime:1' }],
      containers: [{ name: names.AGENT_CONTAINER, image: 'example/vm-agent:1' }],
    },
  });
}

export interface AgentOptions {
  labelSelector?: string;
  intervalMs?: number;
  /** Returns false while the pod is not to succeed. By default, cleanup pods succeed and do nothing. */
  runCleanup?(pod: Pod): boolean;
}

/** Carries out every power request at once. Runs until `signal` is aborted. */
export async function runAgents(
  client: KubernetesClient,
  signal: AbortSignal,
  { labelSelector, intervalMs = 250, runCleanup = () => true }: AgentOptions = {},
) {
  const bootCounts = new Map<string, number>();
  // The pod that erases a claim has no files here.
  const succeeds = (pod: Pod) => pod.metadata.labels?.[DISCARDED_LABEL] !== undefined || runCleanup(pod);
  while (!signal.aborted) {
    try {
      for (const pod of (await client.list(pods, { signal, labelSelector, fieldSelector: 'status.phase=Running' }))
        .items) {
        if (pod.spec.restartPolicy !== 'Never') await acknowledge(client, pod, bootCounts);
        // The tests write the reports of restic pods themselves.
        else if (pod.metadata.labels?.[REPOSITORY_LABEL] === undefined && succeeds(pod))
          await client.patch(pods, pod.metadata, mergePatch({}, { status: { phase: 'Succeeded' } }), {
            subresource: 'status',
          });
      }
    } catch (error) {
      if (!isApiError(error)) throw error;
    }
    await pause(intervalMs, signal);
  }
}

async function acknowledge(client: KubernetesClient, { metadata }: Pod, bootCounts: Map<string, number>) {
  const read = (key: string) => JSON.parse(metadata.annotations?.[key] ?? 'null');
  const request: PowerRequest | null = read(names.POWER_REQUEST_ANNOTATION);
  const before: PowerStatus | null = read(names.POWER_STATUS_ANNOTATION);
  if (request === null) return;
  const disk: string = read(names.DEFINITION_ANNOTATION)?.adoptedBy ?? metadata.name;
  const transfer =
    request.transfer && simulateTransfer(request.transfer, before?.transfer, metadata.labels?.[BEHAVIOR_LABEL]);
  const isNew = request.sequence !== before?.sequence;
  const snapshot = request.snapshot && simulateSnapshot(request.snapshot, metadata.labels?.[BEHAVIOR_LABEL]);
  if (!isNew && JSON.stringify([transfer, snapshot]) === JSON.stringify([before.transfer, before.snapshot])) return;
  const isRestored = read(names.DEFINITION_ANNOTATION)?.image.backup !== undefined;
  const lacksDisk = isRestored && !bootCounts.get(disk) && transfer?.state !== 'accepted';
  const mayBoot = request.state === 'Running' && !lacksDisk && (isNew || before.state === 'failed');
  const boots = mayBoot && (before?.state !== 'running' || request.restart !== undefined);
  const status: PowerStatus = {
    state: request.state === 'Running' ? 'running' : 'stopped',
    since: new Date().toISOString(),
    sequence: request.sequence,
    restart: request.restart && { sequence: request.restart.sequence, result: 'Completed' },
    bootCount: (bootCounts.get(disk) ?? 0) + (boots ? 1 : 0),
    crashCount: 0,
    protocol: PROTOCOL,
    transfer,
    snapshot,
    ...(lacksDisk && { state: 'failed', reason: DISK_MISSING }),
  };
  const annotations = { [names.POWER_STATUS_ANNOTATION]: JSON.stringify(status) };
  await client.patch(pods, metadata, mergePatch(metadata, { metadata: { annotations } }));
  bootCounts.set(disk, status.bootCount);
}
