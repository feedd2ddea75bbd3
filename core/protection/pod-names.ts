/** Regular expressions for the names of a workload's pods, present and future. An Eviction has nothing else to select by. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';

/** Generated names have no vowels, so `arena-redis` is no pod of the workload `arena`. */
const GENERATED = '[^-aeiou]';
/** The API server cuts a `generateName` to this length. */
export const MAX_PREFIX_LENGTH = 58;
const MAX_HASH_LENGTH = 10;

/** A dot is the only special character that a name can have. */
export const exactly = (name: string): string => name.replaceAll('.', '[.]');

export function podNamesOf(kind: string | undefined, { name }: KubernetesObject['metadata']): string {
  if (kind === 'GameDeployment') return `${exactly(name)}-${GENERATED}{5}`;
  if (kind === 'GameStatefulSet' || kind === 'StatefulSet') return `${exactly(name)}-[0-9]+`;
  const prefix = exactly(`${name}-`.slice(0, MAX_PREFIX_LENGTH));
  if (kind === 'ReplicaSet') return `${prefix}${GENERATED}{5}`;
  const isCut = `${name}--`.length + MAX_HASH_LENGTH > MAX_PREFIX_LENGTH;
  return isCut ? `${prefix}[^aeiou]+` : `${prefix}${GENERATED}{5,${MAX_HASH_LENGTH}}-${GENERATED}{5}`;
}

export const toRegExp = (patterns: readonly string[]): RegExp => new RegExp(`^(${patterns.join('|')})$`);
