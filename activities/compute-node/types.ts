/** The payloads of the ComputeNode activities. They are stored in histories, so they hold no user data and no guest's message. */

import type { VmFacts } from '../../core/compute-node/audit/facts.ts';
import type { PowerCommandResult, VmCommand } from '../../core/compute-node/commands.ts';
import type { Step } from '../../core/compute-node/steps.ts';
import type { VmPhase } from '../../crds/compute/compute-node-status.ts';
import type { Migration, MigrationPhase } from '../../crds/compute/migration.ts';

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
  /** The latest migration. `phases` has all so far, because several can pass within one activity. */
  migration?: Pick<Migration, 'sequence' | 'cause' | 'mode' | 'sourceNode' | 'targetNode' | 'reason'> & {
    phases: MigrationPhase[];
  };
  next?: Step;
  /** Absent if the VM is gone. */
  facts?: VmFacts;
}

export type VmActivities = Record<Step | 'syncVm', (key: VmKey) => Promise<VmProgress>> & {
  /** A string is the error for a signal with invalid input. It is reported as a Warning event. */
  recordVmCommand(key: VmKey, command: VmCommand | string): Promise<PowerCommandResult>;
};
