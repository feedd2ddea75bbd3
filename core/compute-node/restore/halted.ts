/** The condition that remembers a guest's own power-off for a recovery. */
import type { Condition } from '../../../crds/kubernetes.ts';
import { findCondition } from '../../util/conditions.ts';
import { hasMigrationBegun } from '../migration/record.ts';
import type { Vm, VmObservation } from '../observation.ts';

const HALTED = 'Halted';

export const isHalted = ({ status: { conditions, power } }: Vm): boolean =>
  findCondition(conditions, HALTED) !== undefined && power.observedSequence === power.sequence;

/** That a guest has powered itself off is stored with its disk. This condition remembers it if the disk is lost. */
export function halted(vm: Vm, observation: VmObservation): Condition | undefined {
  const { state, sequence } = vm.status.power;
  // A migration also stops guests.
  const isMigrating = hasMigrationBegun(vm);
  const agent = observation.kind === 'instance' && !isMigrating ? observation.agent : undefined;
  const isOff = agent?.sequence === sequence ? agent.state === 'stopped' && state === 'Running' : isHalted(vm);
  const message = 'The guest stopped by itself, and stays off until the VM is started';
  return isOff ? { type: HALTED, status: 'True', reason: HALTED, message } : undefined;
}
