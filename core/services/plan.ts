/** Decides which Services a workload has, and what its status says about them. See docs/guides/zones.md. */

import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Service } from '../../crds/gateway.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { isGameStatefulSet, resolveReplicas } from '../kinds.ts';
import { withKeptReplicas } from '../pods/held-ordinals.ts';
import { firstOrdinals, ordinalOf, ordinalPodName } from '../pods/ordinals.ts';
import { hasServiceAddress, listBalancerAddresses } from '../pods/own-service.ts';
import { isActive, isTerminating } from '../pods/predicates.ts';
import type { Fields } from '../util/plain-json.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { buildPatch, buildService, mayDisconnect } from './build.ts';
import type { PortAllocator } from './ports.ts';

/** The most urgent first. */
const REASONS = ['ServiceRefused', 'ServiceNameTaken', 'PortRangeFull', 'ServiceEditWaits', 'ServicePending'] as const;
/** A busy fleet always has a new pod, which must not cost two writes of the status. */
export const FLEET_PENDING_MS = 10_000;

export type ServiceProblem = Cause<(typeof REASONS)[number]>;

export type ServiceWrite =
  | { act: 'create' | 'delete'; service: Service }
  /** `cutsOff` is the server whose players the patch may disconnect. */
  | { act: 'patch'; service: Service; body: Fields; cutsOff?: Pod };

export interface ServicesInput {
  /** Absent once it is gone. */
  workload?: GameWorkload;
  /** Those that the workload controls. */
  pods: readonly Pod[];
  /** Those that Holdfast has created for a workload of this kind and name. */
  services: readonly Service[];
  /** Also finds a pod that has lost its workload. */
  findPod(name: string): Pod | undefined;
  /** Whether any Service of the namespace has this name. */
  isNameTaken(name: string): boolean;
  allocator: PortAllocator;
  nowMs: number;
}

interface ServicesPlan {
  writes: ServiceWrite[];
  problems: ServiceProblem[];
}

/** An ordinal gets its Service before its pod, because a balancer can take minutes. */
function listServers({ workload, pods, services }: ServicesInput): Set<string> {
  if (workload?.spec.serviceTemplate === undefined) return new Set();
  const running = pods.filter(isActive).map(({ metadata }) => metadata.name);
  if (!isGameStatefulSet(workload) || isTerminating(workload)) return new Set(running);
  const { metadata, spec } = withKeptReplicas(workload);
  const ordinals = firstOrdinals(resolveReplicas(spec), new Set(spec.reserveOrders));
  const retained = spec.serviceTemplate?.whenScaled === 'Retain' ? services.map((each) => each.metadata.name) : [];
  return new Set([...ordinals.map((ordinal) => ordinalPodName(metadata.name, ordinal)), ...running, ...retained]);
}

/** Players may be connected for as long as the pod exists, even if it is terminating, or the template or the workload is gone. */
function isInUse({ metadata: { name } }: Service, { workload, findPod }: ServicesInput): boolean {
  const pod = findPod(name);
  return pod !== undefined && (workload?.spec.serviceTemplate !== undefined || hasServiceAddress(pod));
}

function findWait(service: Service, { workload, nowMs }: ServicesInput): string | undefined {
  if (isTerminating(service)) return 'is being deleted, and is then created again';
  if (service.spec?.type === 'NodePort' || listBalancerAddresses(service).length > 0) return undefined;
  const isNew = nowMs - parseTimestampMs(service.metadata.creationTimestamp) < FLEET_PENDING_MS;
  if (isNew && workload?.kind === 'GameDeployment' && workload.spec.fleet !== undefined) return undefined;
  return 'has no address from its load balancer. Its events may say why';
}

export function planServices(input: ServicesInput): ServicesPlan {
  const { workload, services, allocator } = input;
  const servers = listServers(input);
  const writes: ServiceWrite[] = services
    .filter((each) => !servers.has(each.metadata.name) && !isTerminating(each) && !isInUse(each, input))
    .map((service) => ({ act: 'delete', service }));
  const problems: ServiceProblem[] = [];
  const template = workload?.spec.serviceTemplate;
  if (workload === undefined || template === undefined) return { writes, problems };
  const byName = new Map(services.map((each) => [each.metadata.name, each]));
  for (const name of servers) {
    const service = byName.get(name);
    const report = (reason: ServiceProblem['reason'], text: string): void =>
      void problems.push({ reason, message: `Service ${name} ${text}` });
    if (service === undefined && input.isNameTaken(name)) {
      report('ServiceNameTaken', 'exists, and Holdfast has not created it for this workload. Delete or rename it');
      continue;
    }
    const wait = service && findWait(service, input);
    if (wait !== undefined) report('ServicePending', wait);
    if (service !== undefined && isTerminating(service)) continue;
    const ordinal = isGameStatefulSet(workload) ? ordinalOf(workload.metadata.name, name) : undefined;
    const numbers = allocator.assign(template, { name, ordinal, service });
    if (numbers === undefined) {
      report('PortRangeFull', 'needs a port, but spec.serviceTemplate.portRange has no free one');
      continue;
    }
    const wanted = buildService(workload, template, name, numbers);
    const body = service && buildPatch(service, wanted);
    if (service === undefined) writes.push({ act: 'create', service: wanted });
    else if (body !== undefined) {
      const pod = mayDisconnect(service, wanted) ? input.findPod(name) : undefined;
      writes.push({ act: 'patch', service, body, ...(pod && { cutsOff: pod }) });
    }
  }
  return { writes, problems };
}

/** Names one Service and no count, so that the message changes rarely. */
export const chooseProblem = (problems: readonly ServiceProblem[]): ServiceProblem | undefined =>
  REASONS.map((reason) => problems.find((each) => each.reason === reason)).find((each) => each !== undefined);
