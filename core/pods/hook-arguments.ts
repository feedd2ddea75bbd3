import type { Pod } from '../../crds/kubernetes.ts';
import type { GivenArgument } from '../hooks/arguments.ts';
import { ownContainersOf } from './own-containers.ts';

/**
 * Returns the built-in arguments of a lifecycle hook. `PodContainer[i]` and `ModifiedContainer[i]` are container names.
 * An unassigned IP is omitted, so a template that needs it is rejected instead of running with an empty address.
 */
export function podArguments(pod: Pod, modifiedContainers: readonly string[] = []): GivenArgument[] {
  const { metadata, status } = pod;
  const entries: [string, string | undefined][] = [
    ['PodName', metadata.name],
    ['PodNamespace', metadata.namespace],
    ['PodIP', status?.podIP],
    ['HostIP', status?.hostIP],
    ...ownContainersOf(pod).map(({ name }, index): [string, string] => [`PodContainer[${index}]`, name]),
    ...modifiedContainers.map((name, index): [string, string] => [`ModifiedContainer[${index}]`, name]),
  ];
  return entries.flatMap(([name, value]) => (value === undefined || value === '' ? [] : [{ name, value }]));
}
