/** The readiness probe of a VM's pod. */
import type { GuestProbe } from '../../../crds/compute/readiness-probe.ts';
import { AGENT_PORT } from '../pod-network.ts';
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

/**
 * The probe that the agent runs, and includes in /readyz. In User mode qemu itself would accept the kubelet's
 * connections, and only on `network.ports`. The agent cannot reach a guest on a TAP device.
 */
export const probeOfAgent = ({ network, readinessProbe }: ProbedVm): AgentProbe | undefined =>
  network.mode === 'User' ? readinessProbe : undefined;

/** A probe on the agent's container would start as failed after each agent restart. One on qemu's keeps its result. */
export const qemuProbe = (vm: ProbedVm): GuestProbe =>
  vm.readinessProbe === undefined || probeOfAgent(vm) !== undefined ? READYZ_PROBE : vm.readinessProbe;
