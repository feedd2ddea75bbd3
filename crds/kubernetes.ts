/**
 * JSON types for the fields of built-in Kubernetes objects that Holdfast reads. Other fields are preserved at run time,
 * because objects are never rebuilt from these types.
 */

/** A count or a percentage such as `25%`. */
export type IntOrString = number | string;

export interface OwnerReference {
  apiVersion: string;
  kind: string;
  name: string;
  uid: string;
  controller?: boolean;
  blockOwnerDeletion?: boolean;
}

export interface ObjectMeta {
  name: string;
  /** The prefix of a name that the API server generates if `name` is empty. */
  generateName?: string;
  namespace?: string;
  uid?: string;
  resourceVersion?: string;
  generation?: number;
  /** RFC 3339, whole seconds. */
  creationTimestamp?: string;
  deletionTimestamp?: string;
  /** If 0, the object is removed as soon as it has no finalizers. */
  deletionGracePeriodSeconds?: number;
  finalizers?: string[];
  labels?: Record<string, string>;
  annotations?: Record<string, string>;
  ownerReferences?: OwnerReference[];
}

export interface KubernetesObject {
  apiVersion?: string;
  kind?: string;
  metadata: ObjectMeta;
}

export type ConditionStatus = 'True' | 'False' | 'Unknown';

/** `metav1.Condition`; on pods `reason` and `message` may be absent. */
export interface Condition {
  type: string;
  status: ConditionStatus;
  reason?: string;
  message?: string;
  /** null if the writer of the condition did not set it. */
  lastTransitionTime?: string | null;
  observedGeneration?: number;
}

export interface LabelSelectorRequirement {
  key: string;
  operator: 'In' | 'NotIn' | 'Exists' | 'DoesNotExist';
  values?: string[];
}

export interface LabelSelector {
  matchLabels?: Record<string, string>;
  matchExpressions?: LabelSelectorRequirement[];
}

export interface Container {
  name: string;
  image?: string;
  [field: string]: unknown;
}

export interface PodSpec {
  containers: Container[];
  initContainers?: Container[];
  nodeName?: string;
  readinessGates?: { conditionType: string }[];
  [field: string]: unknown;
}

export interface PodTemplateSpec {
  metadata?: { labels?: Record<string, string>; annotations?: Record<string, string>; [field: string]: unknown };
  spec: PodSpec;
}

export interface ContainerState {
  waiting?: { reason?: string; message?: string };
  running?: { startedAt?: string };
  terminated?: {
    reason?: string;
    message?: string;
    exitCode?: number;
    startedAt?: string;
    finishedAt?: string;
    containerID?: string;
  };
}

export interface ContainerStatus {
  name: string;
  image: string;
  imageID: string;
  containerID?: string;
  ready: boolean;
  restartCount: number;
  started?: boolean;
  state?: ContainerState;
  lastState?: ContainerState;
  /** The identity of its first process. Only recent kubelets report it. */
  user?: unknown;
  /** The requests and limits in effect. Only kubelets that can resize pods report them. */
  resources?: unknown;
}

export type PodPhase = 'Pending' | 'Running' | 'Succeeded' | 'Failed' | 'Unknown';

export interface PodStatus {
  phase?: PodPhase;
  reason?: string;
  message?: string;
  podIP?: string;
  podIPs?: { ip: string }[];
  hostIP?: string;
  nominatedNodeName?: string;
  startTime?: string;
  observedGeneration?: number;
  conditions?: Condition[];
  initContainerStatuses?: ContainerStatus[];
  containerStatuses?: ContainerStatus[];
}

export interface Pod extends KubernetesObject {
  spec: PodSpec;
  status?: PodStatus;
}

export interface Taint {
  key: string;
  value?: string;
  effect: string;
  timeAdded?: string;
}

export interface Node extends KubernetesObject {
  spec?: { unschedulable?: boolean; taints?: Taint[] };
  status?: {
    conditions?: Condition[];
    addresses?: NodeAddress[];
    allocatable?: Record<string, string>;
    nodeInfo?: { kubeletVersion?: string };
    images?: { names?: string[] | null }[];
    /** Only in the controller's cache, instead of `images`. */
    imageKeys?: string;
  };
}

export interface NodeAddress {
  /** Such as `ExternalIP`, `ExternalDNS` or `InternalIP`. */
  type: string;
  address: string;
}

export interface ResourceQuota extends KubernetesObject {
  spec?: { hard?: Record<string, string> };
  status?: { hard?: Record<string, string>; used?: Record<string, string> };
}

export interface PersistentVolumeClaim extends KubernetesObject {
  spec?: {
    volumeMode?: 'Filesystem' | 'Block';
    volumeName?: string;
    accessModes?: string[];
    storageClassName?: string;
    volumeAttributesClassName?: string;
    resources?: { requests?: { storage?: string } };
  };
  status?: {
    phase?: 'Pending' | 'Bound' | 'Lost';
    capacity?: { storage?: string };
    conditions?: Condition[];
    /** How far a resize has come, such as `NodeResizePending`. */
    allocatedResourceStatuses?: { storage?: string };
  };
}

export interface NodeSelectorTerm {
  matchExpressions?: LabelSelectorRequirement[];
  matchFields?: LabelSelectorRequirement[];
}

export interface PersistentVolume extends KubernetesObject {
  spec?: {
    nodeAffinity?: { required?: { nodeSelectorTerms: NodeSelectorTerm[] } };
    capacity?: { storage?: string };
    storageClassName?: string;
    volumeAttributesClassName?: string;
    hostPath?: { path: string };
    local?: { path: string };
    persistentVolumeReclaimPolicy?: 'Retain' | 'Delete' | 'Recycle';
    claimRef?: { namespace?: string; name?: string; uid?: string };
  };
  status?: { phase?: string };
}

export interface ConfigMap extends KubernetesObject {
  data?: Record<string, string>;
  /** Values are base64. */
  binaryData?: Record<string, string>;
  immutable?: boolean;
}

export interface Secret extends KubernetesObject {
  /** Values are base64. */
  data?: Record<string, string>;
}

export interface ControllerRevision extends KubernetesObject {
  /** Increases monotonically. The newest revision has the highest number. */
  revision: number;
  /**
   * `{spec: {template: …}}`, with `$patch: replace` in the template. Revisions from older Holdfast releases lack
   * `$patch`.
   */
  data?: unknown;
}

export interface ServiceRef {
  namespace: string;
  name: string;
}

export interface Webhook {
  name: string;
  namespaceSelector?: LabelSelector;
  rules?: object[];
  matchConditions?: { name: string; expression: string }[];
  clientConfig: { service?: ServiceRef; caBundle?: string };
}

export interface WebhookConfiguration extends KubernetesObject {
  webhooks?: Webhook[];
}
