/** Finds the unschedulable pods that should have other host ports. None of them has ever run. */
import { isGameStatefulSet } from '../../../kinds.ts';
import { findHostPortProblem, getHostPorts, getRequestedPorts, listNumbers } from '../../../pods/host-ports.ts';
import type { PortGroup } from '../../../pods/port-group.ts';
import { isActive } from '../../../pods/predicates.ts';
import { listReplacedPorts } from '../../../pods/replaced-ports.ts';
import { createGroupLookup, findUnschedulable } from '../host-ports.ts';
import { OrdinalPorts } from '../ordinal-ports.ts';
import type { PodView } from '../pod-view.ts';
import { PortUsage } from '../port-usage.ts';
import type { PlanSnapshot } from '../snapshot.ts';

/** The scheduler also refuses a pod for a moment, as while its volume is bound. That must not cost it its number. */
const ORDINAL_PATIENCE_MS = 10_000;

interface RefusedPod {
  view: PodView;
  state: 'unschedulable' | 'misnumbered';
  startDeadlineMs: number;
}

interface PortRules {
  /** Whether a new pod of this name could get the place. */
  isCurrent(group: PortGroup, pod: string, place: number): boolean;
  hasAlternative(group: PortGroup, pod: string): boolean;
  getStartDeadlineMs(view: PodView): number;
}

function getRules(snapshot: PlanSnapshot, waiting: PodView[]): PortRules {
  const { workload } = snapshot.input;
  if (isGameStatefulSet(workload)) {
    const ordinals = new OrdinalPorts(snapshot, workload);
    return {
      // A spare place that is refused too shows that the port was not the cause, so the pod goes back to wait at home.
      isCurrent: (group, pod, place) => place === ordinals.homeOf(group, pod),
      hasAlternative: (group, pod) => ordinals.hasSpare(group, pod),
      getStartDeadlineMs: ({ createdAtMs }) => createdAtMs + ORDINAL_PATIENCE_MS,
    };
  }
  // A GameDeployment tries any place that no pod is waiting with.
  const byName = Map.groupBy(
    waiting.flatMap(({ pod }) => Object.entries(getHostPorts(pod))),
    ([name]) => name,
  );
  const counts = new Map([...byName].map(([name, ports]) => [name, new Set(ports.map(([, port]) => port)).size]));
  return {
    isCurrent: (group, _pod, place) => group.hasPlace(place),
    hasAlternative: ({ name, size }) => (counts.get(name) ?? 0) < size,
    getStartDeadlineMs: () => 0,
  };
}

/**
 * No field says why the scheduler has refused a pod, and Holdfast does not watch the pods of others. So it tries another
 * host port. A nominated pod is about to get its node by preemption.
 */
export function findRefusedPods(snapshot: PlanSnapshot): RefusedPod[] {
  const waiting = findUnschedulable(snapshot).filter(
    (view) => !view.isScheduled && !view.pod.status?.nominatedNodeName,
  );
  if (waiting.length === 0 || findHostPortProblem(snapshot.input.workload) !== undefined) return [];
  const [rules, groupsOf] = [getRules(snapshot, waiting), createGroupLookup(snapshot)];
  // During a rollout, outage mode can give each replacement the numbers that were planned for the other revision.
  const mayRepeat = snapshot.input.isOutage === true && snapshot.stable !== snapshot.target;
  let usage: PortUsage | undefined;
  const isTaken = ({ pod }: PodView): boolean => {
    usage ??= new PortUsage(snapshot.input);
    return usage.findHolders(listNumbers(getHostPorts(pod))).some(isActive);
  };
  return waiting.flatMap((view): RefusedPod[] => {
    const ports = getRequestedPorts(view.pod);
    const groups = groupsOf(view.revision).filter(({ name }) => Object.hasOwn(ports, name));
    if (groups.some((group) => !rules.isCurrent(group, view.name, ports[group.name]!)))
      return [{ view, state: mayRepeat ? 'unschedulable' : 'misnumbered', startDeadlineMs: 0 }];
    const refused: RefusedPod = { view, state: 'unschedulable', startDeadlineMs: rules.getStartDeadlineMs(view) };
    // The pods of other workloads cause no plan, so this deadline is needed even while none of them has the number.
    if (refused.startDeadlineMs > snapshot.input.nowMs) return [refused];
    // A new pod would get another number, whichever it asks for. That helps only if this one is taken.
    if (listReplacedPorts(view.pod).length > 0) return isTaken(view) ? [refused] : [];
    const hasRemovedPort = Object.keys(ports).length > groups.flatMap(({ distances }) => distances).length;
    return hasRemovedPort || groups.some((group) => rules.hasAlternative(group, view.name)) ? [refused] : [];
  });
}
