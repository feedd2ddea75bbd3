/** Access to the namespaces that have the members of Releases, in this cluster and in others. */
import type { ClusterState, MemberCommand, MemberObjects, NamespaceSurvey } from '../../../core/release/types.ts';
import type { Unsubscribe } from '../../../kubernetes/listeners.ts';

export interface ClusterRef {
  /** The namespace of the Release, and so of the Secret. */
  releaseNamespace: string;
  /** Absent for the Release's own namespace. */
  remote?: { kubeconfigSecret: string; namespace: string; hosts?: string[]; knownHosts?: string[] };
}

export interface MemberCluster {
  readonly state: ClusterState;
  /** Tells whether two references lead to the same namespace. Undefined unless the state is `ready`. */
  readonly address: string | undefined;
  /** Those of a kubeconfig that has worked. */
  readonly hosts?: string[];
  /**
   * Reads the caches: the objects that have the release label with this value, and are not being deleted. This and
   * `send` go on working for a minute in the state `SecretMissing`, for a Release that is deleted with its Secret.
   */
  members(release: string): MemberObjects[];
  /** Reads the caches. Undefined until each optional kind has been listed or has failed. */
  survey(knownReleases: string[]): NamespaceSurvey | undefined;
  /**
   * Creates the Command with the release label, as the user of the connection, and returns once the cache has it. One
   * that exists already counts as created.
   * @throws UserFacingError with a message that is free of credentials. @throws the signal's reason.
   */
  send(command: MemberCommand, signal: AbortSignal): Promise<void>;
}

export interface MemberClusters {
  /** Connects on first use. A connection that nobody has asked for in two minutes is closed. */
  get(ref: ClusterRef): MemberCluster;
  /** Called when a cluster's state, the judgment of a member or its ReplicaSets change, or a Command fails or restarts a VM. */
  onChange(listener: (releaseNamespace: string) => void): Unsubscribe;
  stop(): Promise<void>;
}
