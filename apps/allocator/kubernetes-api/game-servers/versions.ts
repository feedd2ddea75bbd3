/**
 * The resourceVersion of a list or a watch. For one namespace, it is that of its pods. The allocator may not watch the
 * pods of the whole cluster, and separate watches have no common order, so for several it names a version of each.
 */
import { StatusError } from '../status.ts';

/** By namespace. */
export type Versions = Map<string, string>;

export function formatVersions(versions: Versions): string {
  if (versions.size === 1) return [...versions.values()].join();
  return ['each', ...[...versions].map((entry) => entry.join('.'))].join('_');
}

/** Also takes the version of an object from a watch of several namespaces. */
export const findVersionIn = (text: string, namespace: string): string =>
  new RegExp(`_${namespace}\\.(\\d+)`).exec(text)?.[1] ?? text;

/** @throws StatusError if `text` is for other namespaces, so that the client lists again. */
export function parseVersions(text: string, namespaces: readonly string[]): Versions {
  const versions = new Map(namespaces.map((namespace) => [namespace, findVersionIn(text, namespace)]));
  // A watch from 0 would begin with all pods, in no order of versions.
  const areExact = versions.values().every((version) => /^[1-9]\d*$/.test(version));
  if (formatVersions(versions) === text && areExact) return versions;
  throw new StatusError(410, 'Expired', 'The resourceVersion is not for the namespaces that are served now');
}
