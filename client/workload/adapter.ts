/** What differs between the kinds of workloads. The operations are written once, against these interfaces. */
import type { Client } from '@temporalio/client';
import type { RolloutOutcome } from '../../core/outcome/outcome.ts';
import type { CommandInput } from '../../core/rollout/types.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import type { ResourceType } from '../../kubernetes/resource-types.ts';
import type { WithCluster } from '../connections.ts';
import type { HistoryEntry, RevisionCount, WorkloadKey, WorkloadView } from './view.ts';

export interface WorkloadAdapter {
  type: ResourceType;
  /** An undefined `namespace` means all namespaces. */
  list(client: KubernetesClient, namespace: string | undefined): Promise<WorkloadView[]>;
  read(client: KubernetesClient, key: WorkloadKey): Promise<LoadedWorkload>;
  /** Retries the failed image pulls of a prewarm. Returns the number of nodes that pull again. */
  retryPulls(context: CommandContext, key: WorkloadKey, input: CommandInput): Promise<number>;
}

/** A workload as it was read. Its methods read only the other objects that they need. */
export interface LoadedWorkload {
  workload: WorkloadView;
  /** One line, if the workload uses something that is deprecated. */
  deprecation?: string;
  judgeRollout(): RolloutOutcome;
  /** Omits revisions without pods. */
  countPods(): Promise<RevisionCount[]>;
  /** Sorted by ascending revision number. */
  listRevisions(): Promise<HistoryEntry[]>;
}

export interface CommandContext {
  temporal: Client;
  withCluster: WithCluster;
}
