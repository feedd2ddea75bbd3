/**
 * Kubernetes deletes a pod at once for a NoExecute taint, and asks no budget. So a VM's pod tolerates them all, and the
 * controller treats the taint as a drain. The tolerations are added once the pod has a node, so they attract it to none.
 */
import type { Node, Pod, Taint } from '../../../crds/kubernetes.ts';
import { listEvictingTaints, tolerates } from '../../pods/node-taints.ts';
import { isActive } from '../../pods/predicates.ts';
import { OUT_OF_SERVICE_TAINT } from '../names.ts';
import type { Instance } from '../observation.ts';

export const OUTAGE_TAINTS: readonly string[] = ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable'];

/** Taint eviction goes by the first toleration that matches, so a fence still deletes a VM's pod at once. */
export const NO_EXECUTE_TOLERATIONS: object[] = [
  { key: OUT_OF_SERVICE_TAINT, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 0 },
  { operator: 'Exists', effect: 'NoExecute' },
];

type Toleration = { key?: string; effect?: string; tolerationSeconds?: number };

const tolerationsOf = ({ spec }: Pod): Toleration[] => (spec.tolerations ?? []) as Toleration[];

/** The taints that ask a pod with these tolerations to leave a node that works. */
export const listDrainingTaints = (node: Node | undefined, tolerations: readonly object[]): Taint[] =>
  listEvictingTaints(node).filter(
    (taint) => ![...OUTAGE_TAINTS, OUT_OF_SERVICE_TAINT].includes(taint.key) && !tolerates(tolerations, taint),
  );

/** Those that a VM's pod got from the spec. The ones for an outage or a drain name an effect. */
export const specTolerationsOf = (pod: Pod): object[] => tolerationsOf(pod).filter(({ effect }) => !effect);

/** The taints that a new pod tolerates to let the VM move. After the cap on drains, it would only run the guest again. */
export const listBypassedTaints = ({ drainingTaints = [], drainDeadline }: Instance): Taint[] =>
  drainDeadline?.hasPassed ? [] : drainingTaints;

/** All tolerations that the pod is to have. Undefined if it needs no more. */
export function planTolerations(pod: Pod): object[] | undefined {
  const isProtected = tolerates(pod.spec.tolerations, { key: '', effect: 'NoExecute' });
  return isProtected || !isActive(pod) || !pod.spec.nodeName
    ? undefined
    : [...tolerationsOf(pod), ...NO_EXECUTE_TOLERATIONS];
}

/** The tolerations that the pod had before. Undefined if none were added. */
export function ownTolerationsOf(pod: Pod): object[] | undefined {
  const all = tolerationsOf(pod);
  const start = all.findLastIndex(
    ({ key, tolerationSeconds }) => key === OUT_OF_SERVICE_TAINT && tolerationSeconds === 0,
  );
  return start < 0 ? undefined : all.slice(0, start);
}

/**
 * True if only the added tolerations keep the pod on its node. That includes a fence: taint eviction does not shorten
 * the timer that an outage has started, as long as the pod tolerates every taint.
 */
export function outstaysTaint(pod: Pod, node: Node | undefined): boolean {
  const own = ownTolerationsOf(pod);
  const evicts = (taint: Taint): boolean => !OUTAGE_TAINTS.includes(taint.key) && !tolerates(own, taint);
  return own !== undefined && isActive(pod) && listEvictingTaints(node).some(evicts);
}
