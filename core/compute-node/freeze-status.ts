/** The controller's part in remembering a freeze that did not end. */
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Cause } from '../cause.ts';
import { explainSuspension, type FreezePolicy, findUnendedFreeze } from './freeze.ts';
import type { Instance, Vm } from './observation.ts';
import type { PowerStatus } from './protocol.ts';

export const toFreezePolicy = ({ spec, status }: ComputeNode): FreezePolicy | undefined =>
  (spec.freeze ?? status?.unendedFreeze) === undefined
    ? undefined
    : { ...spec.freeze, unendedFreeze: status?.unendedFreeze };

/** Returns the new `status.unendedFreeze`. It includes a freeze that is still awaited, because the node can die with its disk. */
export const recordUnendedFreeze = (vm: Vm, agent: PowerStatus | undefined): string | undefined =>
  findUnendedFreeze(toFreezePolicy(vm) ?? {}, agent?.lastFreeze);

export function explainSuspendedFreeze({ spec, status }: Vm, { agent }: Instance): Cause | undefined {
  const { unendedFreeze } = status;
  if (unendedFreeze === undefined || spec.freeze?.enabled === false) return undefined;
  if (agent?.lastFreeze?.startedAt === unendedFreeze && agent.lastFreeze.state === 'awaited') return undefined;
  return { reason: 'FreezeNotEnded', message: explainSuspension(unendedFreeze) };
}
