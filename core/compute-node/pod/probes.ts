/** The readiness probe of a VM's pod. See docs/adr/0025-vm-pod.md. */
import type { GuestProbe } from '../../../crds/compute/readiness-probe.ts';
import { SLICE_LAG_MS, USUAL_PROXY_LAG_MS } from '../../services/proxy-lag.ts';
import { AGENT_PORT, usesTap } from '../pod-network.ts';
import type { VmDefinition } from '../protocol.ts';

type ProbedVm = Pick<VmDefinition, 'network' | 'readinessProbe'>;

/** A probe that the agent runs. */
export type AgentProbe = GuestProbe;

const READYZ_PROBE: GuestProbe = {
  httpGet: { path: '/readyz', port: AGENT_PORT, scheme: 'HTTP' },
  periodSeconds: 1,
  timeoutSeconds: 3,
  failureThreshold: 3,
};

/** The kubelet can take a whole period to find a guest that has arrived, and its Services have no endpoint meanwhile. */
const MAX_KUBELET_PERIOD_SECONDS = 5;
/** Outlasts a slow restart of the agent, as the kubelet's own probe of the guest does. */
const TAP_FAILURE_THRESHOLD = 10;

/**
 * The probe that the agent runs, and includes in /readyz. In User mode qemu itself would accept the kubelet's
 * connections, and only on `network.ports`.
 */
export const probeOfAgent = ({ network, readinessProbe }: ProbedVm): AgentProbe | undefined =>
  !usesTap(network) || (readinessProbe?.periodSeconds ?? 0) > MAX_KUBELET_PERIOD_SECONDS ? readinessProbe : undefined;

/** How long the guest of a deleted pod runs on before its shutdown. A readiness probe says that it has clients. */
export const drainSecondsOf = (
  { readinessProbe }: Pick<ProbedVm, 'readinessProbe'>,
  proxyLagMs: number = USUAL_PROXY_LAG_MS,
): number => (readinessProbe === undefined ? 0 : (SLICE_LAG_MS + proxyLagMs) / 1_000);

/** A probe on the agent's container would start as failed after each agent restart. One on qemu's keeps its result. */
export function qemuProbe(vm: ProbedVm): GuestProbe {
  if (vm.readinessProbe === undefined || !usesTap(vm.network)) return READYZ_PROBE;
  return probeOfAgent(vm) !== undefined
    ? { ...READYZ_PROBE, failureThreshold: TAP_FAILURE_THRESHOLD }
    : vm.readinessProbe;
}
