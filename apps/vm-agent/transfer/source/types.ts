/** The state, the input and the output of the source's state machine. */
import type { Consistency } from '../../../../core/compute-node/snapshot.ts';
import type { TransferRequest } from '../../../../core/compute-node/transfer.ts';
import type { Cause } from '../../../agent-common/failure.ts';
import type { PowerObservation } from '../../power/types.ts';
import type { ProcessState } from '../../qemu/launcher.ts';
import type { Endpoint } from '../details.ts';
import type { SourceRecord } from '../disk-record.ts';
import type { Drive } from '../drives.ts';
import type { Answer, TransferAttempt } from '../types.ts';

export type SourceStage =
  | 'new'
  /** Waits for the target to listen. */
  | 'offered'
  | 'mirroring'
  /** The memory is being sent, in a live migration. */
  | 'migrating'
  /** In a `Restart` migration. */
  | 'shuttingDown'
  /** In a `Copy` of a running guest, this stage precedes `finishing`, and `thawing` follows it. */
  | 'freezing'
  | 'thawing'
  /** The mirrors are sending their last writes. */
  | 'finishing'
  /** Every mirror has concluded without an error. */
  | 'mirrored'
  /** The end of a `Copy`, which yields no file. */
  | 'sent'
  | 'accepted'
  | 'rolledBack';

/** How far the guest is slowed down. Empty if it is not. */
export interface Pace {
  /** Of all copied disks together. */
  writeBytesPerSecond?: number;
  /** How long qemu may pause the guest for the last of its memory, if that is longer than usual. */
  downtimeMs?: number;
}

export interface SourceAttempt extends TransferAttempt {
  role: 'Source';
  stage: SourceStage;
  /** When the stage began. */
  sinceMs: number;
  drives?: Drive[];
  /** Of all disks together. */
  diskBytes?: number;
  target?: Endpoint & { address: string };
  /** What qemu was last told. */
  pace?: Pace;
  pausedAtMs?: number;
  pauseMs?: number;
  awaitsReboot?: true;
  pressedAtMs?: number;
  capture?: Consistency;
}

export interface MirrorJob {
  drive: Drive;
  state: 'copying' | 'ready' | 'concluded';
  error?: string;
  doneBytes: number;
  remainingBytes: number;
}

export interface SourceQemu {
  /** Of `query-status`. */
  runState: string;
  jobs: MirrorJob[];
  /** Of `query-migrate`. Until this attempt has started one, it describes an earlier migration, even an incoming one. */
  migration: {
    status?: string;
    error?: string;
    doneBytes?: number;
    remainingBytes?: number;
    /** How often qemu has looked for the memory that has changed. */
    passes?: number;
    cpuThrottlePercent?: number;
  };
}

export interface SourceObservation {
  nowMs: number;
  /** Absent unless it names this attempt. */
  request?: Pick<TransferRequest, 'holdsReboot' | 'order' | 'peer' | 'isMemoryStale' | 'isLastLiveAttempt'>;
  gracePeriodSeconds: number;
  disk: SourceRecord;
  /** `changing` if the guest is starting or stopping, or has been asked to. */
  guest: 'running' | 'off' | 'changing';
  launcher: PowerObservation['launcher'];
  process?: ProcessState;
  /** Absent while QMP does not answer. */
  qemu?: SourceQemu;
  /** When qemu last stopped the guest. */
  stoppedAtMs?: number;
  /** From the direct call. */
  answer?: Answer;
  /** Why the copy will not end by itself. */
  stall?: Cause;
  /** The pace that the guest should have. */
  pace?: Pace;
  /** The most bytes a second that the copy has achieved. */
  fastestRate?: number;
}

export type SourceAction =
  | 'chooseProcess'
  | 'startHelper'
  | 'offer'
  | 'startMirrors'
  | 'setPace'
  | 'migrate'
  | 'pressPowerButton'
  | 'cutPower'
  | 'freeze'
  | 'thaw'
  | 'finishMirrors'
  | 'continueMigration'
  | 'yield'
  | 'callTarget'
  | 'takeBack'
  /** Removes the attempt from qemu, and lets the guest run at full speed. */
  | 'release'
  /** Ends the qemu of a disk that was yielded. */
  | 'endProcess';
