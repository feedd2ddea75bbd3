/** The stable identity of a GameStatefulSet pod: its labels, DNS name and volume claims. */
import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { PodSpec } from '../../crds/kubernetes.ts';
import { POD_NAME_LABEL, POD_ORDINAL_LABEL } from '../well-known-keys.ts';
import { ordinalOf } from './ordinals.ts';
import { volumesWithClaims } from './volume-claims.ts';

/** The length limit of label values and hostnames. */
const MAX_LENGTH = 63;

/** Shortens the GameStatefulSet part of the name and keeps the ordinal. */
function truncatePodName(name: string): string {
  if (name.length <= MAX_LENGTH) return name;
  const ordinal = name.slice(name.lastIndexOf('-'));
  return name.slice(0, MAX_LENGTH - ordinal.length).replace(/[^a-z0-9]+$/, '') + ordinal;
}

export const identityLabels = (set: GameStatefulSet, podName: string): Record<string, string> => ({
  [POD_NAME_LABEL]: truncatePodName(podName),
  [POD_ORDINAL_LABEL]: String(ordinalOf(set.metadata.name, podName) ?? ''),
});

/** Gives the pod the DNS name `<hostname>.<serviceName>` and adds the volumes for its claims. */
export function withIdentity(set: GameStatefulSet, podName: string, spec: PodSpec): PodSpec {
  const volumes = volumesWithClaims(set, podName, spec);
  const subdomain = set.spec.serviceName === '' ? {} : { subdomain: set.spec.serviceName };
  // A GameStatefulSet name may contain dots, but a hostname may not.
  const hostname = truncatePodName(podName.replaceAll('.', '-'));
  return { ...spec, hostname, ...subdomain, ...(volumes.length > 0 ? { volumes } : {}) };
}
