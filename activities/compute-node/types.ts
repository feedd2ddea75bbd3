/** The payloads of the ComputeNode activities. They are stored in histories, so they hold no spec and no messages. */
import type { PowerCommand, PowerCommandResult } from '../../core/compute-node/commands.ts';
import type { Step } from '../../core/compute-node/steps.ts';
import type { VmPhase } from '../../crds/compute/compute-node-status.ts';

export interface VmKey {
  namespace: string;
  name: string;
}

export interface VmProgress {
  phase: VmPhase | 'Deleted';
  reason?: string;
  /** `cluster/node` */
  location?: string;
  bootCount?: number;
  next?: Step;
}

export type VmActivities = Record<Step | 'syncVm', (key: VmKey) => Promise<VmProgress>> & {
  /** A string is the error for a signal with invalid input. It is reported as a Warning event. */
  recordVmCommand(key: VmKey, command: PowerCommand | string): Promise<PowerCommandResult>;
};
