/** What differs between the kinds of workloads. The operations are written once, against these interfaces. */

import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient, Selection } from '../../../kubernetes/client.ts';
import type { ResourceType } from '../../../kubernetes/resource-types.ts';
import type { Claim } from '../claims/describe.ts';
import type { Rollout } from '../overview/rollout.ts';
import type { ServerAddress } from './addresses.ts';
import type { OtherImage } from './other-images.ts';
import type { HistoryEntry, RevisionCount, WorkloadKey, WorkloadView } from './view.ts';

export interface WorkloadAdapter {
  type: ResourceType;
  list(client: KubernetesClient, selection: Selection): Promise<WorkloadView[]>;
  read(client: KubernetesClient, key: WorkloadKey): Promise<LoadedWorkload>;
}

/** A workload as it was read. Its methods read only the other objects that they need. */
export interface LoadedWorkload {
  workload: WorkloadView;
  rollout: Rollout;
  /** Omits revisions without pods. */
  countPods(): Promise<RevisionCount[]>;
  /** Oldest first. Absent for a kind whose pods Holdfast does not own. */
  listClaims?(): Promise<Claim[]>;
  listPods?(): Promise<Pod[]>;
  listAddresses?(): Promise<ServerAddress[]>;
  listOtherImages(revisions: HistoryEntry[]): Promise<OtherImage[]>;
  /** Sorted by ascending revision number. */
  listRevisions(): Promise<HistoryEntry[]>;
}
