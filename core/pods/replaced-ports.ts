/** Finds what cannot follow when a webhook replaces a pod's host ports. The pod's address always does. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { readsAddress } from './address.ts';
import { ADDRESS_ANNOTATION, findSplitPort, getHostPorts, getRequestedPorts, hostVariableOf } from './host-ports.ts';
import { portNamesOf } from './port-group.ts';

/** How far the number of each port has moved. */
function getShifts(pod: Pod): Map<string, number> {
  const requested = getRequestedPorts(pod);
  return new Map(Object.entries(getHostPorts(pod)).map(([name, number]) => [name, number - requested[name]!]));
}

export const listReplacedPorts = (pod: Pod): string[] =>
  [...getShifts(pod)].flatMap(([name, shift]) => (shift === 0 ? [] : name));

/**
 * Says why players cannot rely on the pod, and what to change. It goes by the current spec, so that such a change frees
 * the pod. A replacement would fare no better.
 */
export function findBrokenRange(pod: Pod, { spec: { hostPorts = [] } }: GameWorkload): string | undefined {
  if (hostPorts.length === 0) return undefined;
  const shifts = getShifts(pod);
  for (const [index, range] of hostPorts.entries()) {
    const own = portNamesOf(range).flatMap((name) => shifts.get(name) ?? []);
    if (range.passthrough && own.some((shift) => shift !== 0))
      return `its game does not listen on the port that players connect to: remove spec.hostPorts[${index}].passthrough`;
    if (new Set(own).size > 1)
      return `its ports have lost their distances: replace spec.hostPorts[${index}].with by a range for each port`;
  }
  const split = findSplitPort(pod, [...shifts.keys()]);
  return (
    split &&
    `the two protocols of port "${split}" have different numbers: name both ports, and give each a range in spec.hostPorts`
  );
}

/** Nobody knows whether a game uses the variable. One that reads its address is taken not to. */
export function describeStaleVariable(pods: readonly Pod[]): string | undefined {
  const [name] = pods.flatMap((pod) => listReplacedPorts(pod).filter(() => !readsAddress(pod))).sort();
  if (name === undefined) return undefined;
  const problem = `The cluster replaces the host port "${name}", so ${hostVariableOf(name)} has a wrong number`;
  return `${problem}. The annotation ${ADDRESS_ANNOTATION} has the right one: let the game read that through the downward API.`;
}
