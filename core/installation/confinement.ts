/** What the chart, the controller and the doctor must agree on when Holdfast is installed for a list of namespaces. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';

/** The resources in Holdfast's roles that have no namespace. Only these stay in ClusterRoles. */
export const CLUSTER_RESOURCES: readonly string[] = [
  'clusterroles',
  'computeclusters',
  'computeclusters/status',
  'customresourcedefinitions',
  'namespaces',
  'nodes',
  'persistentvolumes',
  'storageclasses',
  'subjectaccessreviews',
  'tokenreviews',
  'validatingwebhookconfigurations',
  'validatingadmissionpolicies',
  'validatingadmissionpolicybindings',
];

/** The leader locks of the BCS operators, which are Leases or Endpoints. */
export const BCS_LOCKS = { namespace: 'bcs-system', names: ['gamedeployment-operator', 'gamestatefulset-operator'] };

/** Every namespace has it, and both the controller's Role and the role `view` may read it. */
export const MARKER_ACCOUNT = 'default';

/** Every user may read the leader's Lease, so it names a namespace only by the UID of its `MARKER_ACCOUNT`. */
export const servedKeyOf = ({ metadata }: KubernetesObject): string => metadata.uid?.slice(0, 8) ?? '';

/** Undefined for the whole cluster. Commas separate the keys. Up to 0.9.0, the Lease's holder follows them. */
export const parseServed = (text: string | undefined): ReadonlySet<string> | undefined =>
  text === undefined ? undefined : new Set(text.split(' ')[0]?.split(','));
