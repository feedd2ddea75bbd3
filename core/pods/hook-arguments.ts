import type { Pod } from '../../crds/kubernetes.ts';
import type { GivenArgument } from '../hooks/arguments.ts';
import { ownContainersOf } from './own-containers.ts';

/**
 * Returns the built-in arguments of a lifecycle hook. `PodContainer[i]` and `ModifiedContainer[i]` are container names.
 * An unassigned IP is omitted, so a template that needs it is rejected instead of running with an empty address.
 */
export function podArguments(pod: Pod, modifiedContainers: readonly string[] = []): GivenArgument[] {
  const { metadata, spec, status } = pod;
  // An added container must not shift the indexes of the template's.
  const containers = [...new Set([...ownContainersOf(pod), ...spec.containers])];
  const entries: [string, string | undefined][] = [
    ['PodName', metadata.name],
    ['PodNamespace', metadata.namespace],
    ['PodIP', status?.podIP],
    ['HostIP', status?.hostIP],
    ...containers.map(({ name }, index): [string, string] => [`PodContainer[${index}]`, name]),
    ...modifiedContainers.map((name, index): [string, string] => [`ModifiedContainer[${index}]`, name]),
  ];
  return entries.flatMap(([name, value]) => (value === undefined || value === '' ? [] : [{ name, value }]));
}
