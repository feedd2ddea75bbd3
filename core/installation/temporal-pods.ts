/** The pods and Secrets of the chart's Temporal, for the controller and the doctor. */
import { COMPONENT_LABEL } from '../../crds/api.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import { isTerminating } from '../pods/predicates.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

/** Of the Service, and of the StatefulSet or Deployment. */
export const TEMPORAL_NAME = 'holdfast-temporal';
export const TRIAL_POD: string = `${TEMPORAL_NAME}-0`;
export const AUTHORITY_SECRET = 'holdfast-temporal-ca';
export const SERVER_SECRET = 'holdfast-temporal-server';
export const CLIENT_SECRET = 'holdfast-temporal-client';
export const TEMPORAL_POD_SELECTOR: string = `app.kubernetes.io/name=holdfast,${COMPONENT_LABEL} in (temporal,temporal-server)`;
/** The containers that mount the server's Secret. An injected one does not. */
const AUTHORITY_READERS = ['temporal', 'proxy'];

export function mountsServerSecret({ volumes }: Pod['spec']): boolean {
  const mounted = (volumes ?? []) as { secret?: { secretName?: string } }[];
  return mounted.some(({ secret }) => secret?.secretName === SERVER_SECRET);
}

/**
 * Whether the pod may trust an earlier authority than the one in this Secret. nginx reads the authority only when it
 * starts. A pod that is older than the Secret, but has waited for it, has the right one.
 */
export function predatesAuthority(pod: Pod, authority: KubernetesObject): boolean {
  const writtenAtMs = dataWrittenAtMs(authority);
  const isEarlier = (timestamp: string | undefined): boolean => !timestamp || parseTimestampMs(timestamp) < writtenAtMs;
  const readers = pod.status?.containerStatuses?.filter(({ name }) => AUTHORITY_READERS.includes(name));
  const starts = readers?.map(({ state }) => state?.running?.startedAt) ?? [undefined];
  return (
    mountsServerSecret(pod.spec) &&
    !isTerminating(pod) &&
    isEarlier(pod.metadata.creationTimestamp) &&
    starts.some(isEarlier)
  );
}

/** Also covers a backup that is applied over the Secret. */
function dataWrittenAtMs({ metadata }: KubernetesObject): number {
  const { managedFields = [] } = metadata as { managedFields?: { time?: string; fieldsV1?: object }[] };
  const writes = managedFields.flatMap(({ time, fieldsV1 = {} }) => (time && 'f:data' in fieldsV1 ? time : []));
  return Math.max(...[metadata.creationTimestamp, ...writes].map((time) => parseTimestampMs(time)));
}
