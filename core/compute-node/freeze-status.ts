/** The controller's part in remembering a freeze that did not end. */
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Cause } from '../cause.ts';
import { explainSuspension, type FreezePolicy, type FreezeRecord, findUnendedFreeze, forbidFreeze } from './freeze.ts';
import { GUEST_FROZEN } from './guest-faults.ts';
import type { Instance, Vm } from './observation.ts';
import type { PowerStatus } from './protocol.ts';

export const toFreezePolicy = ({ spec, status }: ComputeNode): FreezePolicy | undefined =>
  (spec.freeze ?? status?.unendedFreeze) === undefined
    ? undefined
    : { ...spec.freeze, unendedFreeze: status?.unendedFreeze };

/** The agents of 0.7 keep no record, and `since` lasts for as long as their guest runs. */
const recordOf = ({ lastFreeze, reason, since, bootCount }: PowerStatus): FreezeRecord | undefined =>
  lastFreeze ?? (reason === GUEST_FROZEN.reason ? { startedAt: since, bootCount, state: 'stuck' } : undefined);

/** Returns the new `status.unendedFreeze`. It includes a freeze that is still awaited, because the node can die with its disk. */
export const recordUnendedFreeze = (vm: Vm, agent: PowerStatus | undefined): string | undefined =>
  findUnendedFreeze(toFreezePolicy(vm) ?? {}, agent && recordOf(agent));

export function explainSuspendedFreeze({ spec, status }: Vm, { agent }: Instance): Cause | undefined {
  const { unendedFreeze } = status;
  if (unendedFreeze === undefined || spec.freeze?.enabled === false) return undefined;
  if (agent?.lastFreeze?.startedAt === unendedFreeze && agent.lastFreeze.state === 'awaited') return undefined;
  return { reason: 'FreezeNotEnded', message: explainSuspension(unendedFreeze) };
}

/** An agent of 0.7 freezes every guest that has the port, so only the lack of a backup keeps it from that. */
export const wouldFreezeUnasked = (vm: ComputeNode, { agent }: Instance): boolean =>
  agent?.state === 'running' &&
  agent.hasGuestAgentPort === true &&
  !agent.canSkipFreeze &&
  forbidFreeze(toFreezePolicy(vm) ?? {}, recordOf(agent)) !== undefined;
