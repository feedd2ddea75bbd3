/** What is kept of a pod in a cluster that runs VMs. Of other pods than Holdfast's, that is the node, requests, disks and what a budget counts. */

import { listMountedDisks } from '../../../core/compute-node/disks/disk.ts';
import {
  ERASURE_LABEL,
  HOLD_LABEL,
  KEY_PREFIX,
  NAME_LABEL,
  NODE_AGENT_LABEL,
  SYSTEM_NAMESPACE,
} from '../../../core/compute-node/names.ts';
import type { FailedNodeAgent } from '../../../core/compute-node/node-failure.ts';
import { podRequests } from '../../../core/compute-node/placement/requests.ts';
import type { Resources } from '../../../core/compute-node/placement/types.ts';
import type { LocalDisk, NodeRuntime } from '../../../core/compute-node/protocol.ts';
import { isTerminal } from '../../../core/pods/predicates.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import { hasReadyCondition } from '../../../core/util/conditions.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { readFailedNodeAgent, readNodeRuntime, readReportedDisks } from '../qemu/reports.ts';

/** The added fields are computed once per version of the pod. */
export interface CachedPod extends Pod {
  requests?: Resources;
  runtime?: NodeRuntime;
  failedNodeAgent?: FailedNodeAgent;
  /** From the last report of a node agent that is not ready. */
  offlineDisks?: LocalDisk[];
  /** When a node agent was created that has neither reported nor failed. */
  startingSince?: string;
  mountedDisks?: string[];
}

const READY = [{ type: 'Ready', status: 'True' as const }];

/** A pod of a namespace that is not served only takes up room, whatever its labels say. */
export function trimPod(pod: CachedPod, isServed: boolean): CachedPod {
  // The store may trim an object twice.
  if (pod.requests !== undefined) return pod;
  const { name, namespace, uid, resourceVersion, deletionTimestamp, labels = {} } = pod.metadata;
  const requests = podRequests(pod);
  const mountedDisks = isTerminal(pod) ? undefined : listMountedDisks(pod);
  const isSystem = namespace === SYSTEM_NAMESPACE;
  const isOfVm = isServed && (labels[NAME_LABEL] ?? labels[BACKUP_LABEL] ?? labels[REPOSITORY_LABEL]) !== undefined;
  if (isOfVm || (isSystem && (labels[ERASURE_LABEL] ?? labels[HOLD_LABEL]) !== undefined))
    return { ...pod, requests, mountedDisks };
  const isNodeAgent = isSystem && labels[NODE_AGENT_LABEL] === 'true';
  const runtime = isNodeAgent ? readNodeRuntime(pod) : undefined;
  const offlineDisks = isNodeAgent && runtime === undefined ? readReportedDisks(pod) : undefined;
  const failedNodeAgent = isNodeAgent ? readFailedNodeAgent(pod) : undefined;
  // Holdfast's labels would put the pod into the indexes.
  const counted = Object.entries(isServed ? labels : {}).filter(([key]) => !key.startsWith(KEY_PREFIX));
  return {
    metadata: { name, namespace, uid, resourceVersion, deletionTimestamp, labels: Object.fromEntries(counted) },
    status: { phase: pod.status?.phase, conditions: hasReadyCondition(pod) ? READY : undefined },
    spec: { nodeName: pod.spec.nodeName, containers: [] },
    requests,
    mountedDisks,
    runtime,
    offlineDisks,
    failedNodeAgent,
    startingSince:
      isNodeAgent && !(runtime ?? offlineDisks ?? failedNodeAgent) ? pod.metadata.creationTimestamp : undefined,
  };
}
