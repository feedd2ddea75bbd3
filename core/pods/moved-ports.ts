/** Records that a GameStatefulSet's pod has another host port than its ordinal gives: on the pod, and then in the status. */
import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { MovedHostPort } from '../../crds/host-ports.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { getRequestedPorts, type HostPorts, readNumbers } from './host-ports.ts';
import { isScheduled, isTerminal } from './predicates.ts';

/** The numbers of the pod's ordinal, as JSON. Without them, a pod from before a change of the range would seem moved. */
const INSTEAD_OF_ANNOTATION = 'holdfast.dev/instead-of-ports';
/** Bounds the status. The replacement of any further pod looks for a number again. */
const MAX_ENTRIES = 1_000;

export function withMovedPorts(pod: Pod, insteadOf: HostPorts | undefined): Pod {
  if (insteadOf === undefined) return pod;
  const annotations = { ...pod.metadata.annotations, [INSTEAD_OF_ANNOTATION]: JSON.stringify(insteadOf) };
  return { ...pod, metadata: { ...pod.metadata, annotations } };
}

const isPort = (number: number): boolean => number >= 1 && number <= 65_535;

/** An edited annotation must not make the API server refuse the status. */
const readMovedPorts = (pod: Pod, names: string[]): MovedHostPort[] =>
  Object.entries(readNumbers(pod, INSTEAD_OF_ANNOTATION))
    .map(([name, insteadOf]) => ({ pod: pod.metadata.name, name, port: getRequestedPorts(pod)[name] ?? 0, insteadOf }))
    .filter(({ name, port, insteadOf }) => names.includes(name) && isPort(port) && isPort(insteadOf));

/** A number counts once its pod has a node. Like a volume claim, it outlasts the pod and a scale-in. */
export function listMovedPorts({ spec, status }: GameStatefulSet, pods: readonly Pod[]): MovedHostPort[] {
  if (spec.hostPorts === undefined) return [];
  const names = spec.hostPorts.map(({ name }) => name);
  const placed = pods.filter((pod) => isScheduled(pod) && !isTerminal(pod));
  const placedNames = new Set(placed.map(({ metadata }) => metadata.name));
  const absent = (status?.movedHostPorts ?? []).filter(({ pod }) => !placedNames.has(pod));
  return [...absent, ...placed.flatMap((pod) => readMovedPorts(pod, names))]
    .sort((a, b) => a.pod.length - b.pod.length || a.pod.localeCompare(b.pod))
    .slice(0, MAX_ENTRIES);
}
