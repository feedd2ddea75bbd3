/** Reads pod requests and node capacity as kube-scheduler does, so that it accepts the node that placement chooses. */
import type { Container, Node, Pod } from '../../../crds/kubernetes.ts';
import { canonicalQuantity } from '../../util/quantity.ts';
import type { Resources } from './types.ts';

type ListName = 'requests' | 'limits';
type ResourceList = Partial<Record<string, string | number>>;

/** The resource fields of pod specs, containers and container statuses. */
interface ResourceFields {
  resources?: Partial<Record<ListName, ResourceList>>;
  allocatedResources?: ResourceList;
  overhead?: ResourceList;
}

/** Quantities are summed in billionths, and rounded once at the end. */
const ONE = 1_000_000_000n;
const MILLI = ONE / 1000n;
const MIB = ONE * 1024n * 1024n;

/** Rounded up. A terminating pod still counts, and a Succeeded or Failed pod does not. */
export function podRequests(pod: Pod): Resources {
  const phase = pod.status?.phase;
  if (phase === 'Succeeded' || phase === 'Failed') return { cpuMillis: 0, memoryMiB: 0, pods: 0 };
  return {
    cpuMillis: Number((podTotal(pod, 'requests', 'cpu') + MILLI - 1n) / MILLI),
    memoryMiB: Number((podTotal(pod, 'requests', 'memory') + MIB - 1n) / MIB),
    pods: 1,
  };
}

/** Rounded down. */
export function allocatableOf(node: Node): Resources {
  const { cpu, memory, pods } = node.status?.allocatable ?? {};
  return {
    cpuMillis: Number(toNanos(cpu) / MILLI),
    memoryMiB: Number(toNanos(memory) / MIB),
    pods: Number(toNanos(pods) / ONE),
  };
}

/** Rounded down. A missing or invalid quantity is 0. */
export const toMiB = (quantity: string | undefined): number => Number(toNanos(quantity) / MIB);

/** Like `toMiB`. */
export const toBytes = (quantity: string | undefined): number => Number(toNanos(quantity) / ONE);

/** In billionths. */
export function podTotal(pod: Pod, list: ListName, name: string): bigint {
  const { resources, overhead } = pod.spec as ResourceFields;
  const podLevel = resources?.[list]?.[name];
  return (podLevel === undefined ? peakAmount(pod, list, name) : toNanos(podLevel)) + toNanos(overhead?.[name]);
}

/** An init container runs alongside the sidecars that precede it, and the main containers alongside all of them. */
function peakAmount(pod: Pod, list: ListName, name: string): bigint {
  let running = 0n;
  let initPeak = 0n;
  for (const container of pod.spec.initContainers ?? []) {
    const request = containerAmount(pod, container, list, name);
    if (container.restartPolicy === 'Always') running += request;
    else initPeak = max(initPeak, running + request);
  }
  for (const container of pod.spec.containers) running += containerAmount(pod, container, list, name);
  return max(running, initPeak);
}

/** During an in-place resize, a container holds the larger of its old and new requests. */
function containerAmount({ status }: Pod, container: Container, list: ListName, name: string): bigint {
  const statuses = [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])];
  const actual = statuses.find((each) => each.name === container.name) as ResourceFields | undefined;
  const desired = container as ResourceFields;
  const lists = [desired.resources?.[list], actual?.resources?.[list], actual?.allocatedResources];
  return lists.map((each) => toNanos(each?.[name])).reduce(max);
}

const max = (a: bigint, b: bigint): bigint => (a > b ? a : b);

/** A missing or invalid quantity is 0. */
export function toNanos(quantity: string | number | undefined): bigint {
  const [, digits = '0'] = /^(\d+)n$/.exec(String(canonicalQuantity(quantity))) ?? [];
  return BigInt(digits);
}
