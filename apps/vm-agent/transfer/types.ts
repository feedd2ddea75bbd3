/** What the two sides of a transfer share, and how they meet the rest of the agent. */
import type { VmDirectories } from '../../../core/compute-node/pod/layout.ts';
import type { NodeReport, PowerRequest, PowerStatus, VmDefinition } from '../../../core/compute-node/protocol.ts';
import type { TransferMode, TransferReport } from '../../../core/compute-node/transfer.ts';
import type { Cause } from '../../agent-common/failure.ts';
import type { Summary } from '../power/summarize.ts';
import type { PowerState } from '../power/types.ts';
import type { Machine } from '../qemu/machine.ts';

export interface AgentSetup {
  directories: VmDirectories;
  accelerator: NodeReport['accelerator'];
  listen: { host?: string; port: number };
  /** Starts the next step at once. */
  wake: () => void;
}

export type InheritedStatus = Pick<PowerStatus, 'configDriveSha256' | 'rootSizeGiB' | 'firmware' | 'lastFreeze'>;

export interface StepInput {
  definition: VmDefinition;
  request?: PowerRequest;
  power: PowerState;
  /** The previous report, which outlives the pod. */
  status: PowerStatus;
  savePower: (power: PowerState, inherited?: InheritedStatus) => Promise<void>;
}

export type Context = AgentSetup & StepInput & { machine: Machine };

export interface TransferResult {
  report?: TransferReport;
  /** Suspends the power state machine, and is reported in its place. */
  hold?: Summary;
  isActive?: boolean;
  /** The guest has arrived, but does not run yet. */
  isGuestPaused?: boolean;
  /** Is reported in place of a running guest. */
  resumeFailure?: Summary;
  /** The launcher runs one qemu at a time, so no guest can boot. */
  usesLauncher?: boolean;
}

/** Kept in the pod's memory: a new agent continues an attempt, and a new pod cannot. */
export interface TransferAttempt {
  id: string;
  mode: TransferMode;
  privateKey: string;
  /** The public key of the other agent. The first one counts. */
  peerKey?: string;
  /** The boot ID of the qemu process that copies. */
  processId?: number;
  /** For the report. */
  details?: string;
  failure?: Cause;
  /** Nothing of the attempt is left in qemu. */
  isReleased?: boolean;
}

/** How a target has decided. */
export type Answer = 'accepted' | 'refused';

/** Every action is safe to repeat or to lose. The attempt is saved first. */
export interface Decision<State, Action> {
  attempt: State;
  action?: Action;
}
