/** The state, the input and the output of the power state machine. */
import type { PowerRequest, PowerStatus, VmDefinition } from '../../../core/compute-node/protocol.ts';
import type { Cause } from '../../agent-common/failure.ts';

/** A shutdown that the agent has begun, for a stop, a restart or a failed liveness probe. */
export interface Shutdown {
  /** The request that set `deadlineMs`. */
  sequence: number;
  deadlineMs: number;
  pressedAtMs?: number;
  isForProbe?: boolean;
  /** Set once the power is being cut, which no later request can take back. */
  forced?: { atMs: number; reason: 'Requested' | 'ForcedAfterGrace' | 'ContainerStopped' };
}

/** Why qemu has paused the guest. */
export interface IoError {
  reason: 'NoSpace' | 'IOError';
  /** Absent for the root disk. */
  dataDisk?: string;
}

/** One qemu process. A guest reboot ends it too. */
export interface Boot {
  id: number;
  /** The latest request before the guest began to run. This boot satisfies every restart up to it. */
  sequence: number;
  /** When the boot was counted and the guest was allowed to run. */
  startedAtMs?: number;
  /** The CD comes first in the boot order. */
  isCdFirst?: boolean;
  /** The guest was started from its CD. This can change until `isMediumKnown`. */
  isFromCd?: boolean;
  /** False from the start of the guest until its system runs. */
  isMediumKnown?: boolean;
  shutdown?: Shutdown;
  ioError?: IoError & { resumedAtMs: number };
}

/** Stored with the disk. Other versions of the agent read it, so new fields must be optional. */
export interface PowerState
  extends Pick<PowerStatus, 'sequence' | 'restart' | 'bootCount' | 'crashCount' | 'lastInterruption'> {
  lastBootId: number;
  boot?: Boot;
  /** Why the previous qemu process ended. Cleared when a guest runs again. */
  lastExit?: Cause;
  /** Consecutive qemu processes that ended before the guest ran. */
  startFailures: number;
  /** Consecutive boots that the guest ended with a reboot soon after their start. */
  quickReboots?: number;
  /** From the shutdown for a failed liveness probe until the guest passes again. */
  hasFailedProbe?: boolean;
  /** A system has started from the disk, and nobody has asked for the CD since. */
  hasDiskBooted?: boolean;
  /** A policy keeps the VM off until the next request. */
  isHalted?: boolean;
  notBeforeMs?: number;
  /** The `storageOf` each data disk with which the guest last ran. */
  dataDisks?: string[];
}

export const INITIAL_STATE: PowerState = { sequence: 0, bootCount: 0, crashCount: 0, lastBootId: 0, startFailures: 0 };

export interface ExitCause extends Cause {
  /** Reported past the next boot, which can begin before the controller has seen the exit. */
  interruption?: Required<Cause>;
}

/** The qemu process of `PowerState.boot`. */
export type QemuObservation =
  /** The steps of a boot, in order. The actions `start`, `pin` and `resume` lead from each to the next. */
  | { state: 'queued' | 'unpinned' | 'prelaunch' | 'running' }
  /** The process exists, but QMP does not answer. */
  | { state: 'unknown' }
  /** The guest cannot continue, as after a KVM emulation failure. */
  | { state: 'broken' }
  | ({ state: 'paused' } & IoError)
  | { state: 'exited'; cause: ExitCause };

/** What the firmware has started. It is `none` if it has given up. */
export type BootMedium = 'cd' | 'disk' | 'none';

/** What the host can see of a guest that qemu runs. */
export interface GuestSigns {
  isQemuSilent: boolean;
  areCpusStopped: boolean;
  /** The guest has not confirmed the thaw after a backup. */
  isFrozen?: boolean;
  /** Absent if it is unknown. `up` lasts for the rest of the boot. */
  network?: 'noDriver' | 'down' | 'up';
  /** The firmware has found nothing to boot, and waits at its prompt. */
  isInUefiShell?: boolean;
  medium?: BootMedium;
  /** The drive has a CD. */
  hasCd?: boolean;
}

export type LivenessResult = 'passing' | 'undecided' | 'failed';

export type DiskObservation =
  { state: 'ready' } | { state: 'importing'; message?: string } | { state: 'failed'; cause: Cause };

export interface PowerObservation {
  nowMs: number;
  request?: PowerRequest;
  policy: Pick<VmDefinition, 'onGuestShutdown' | 'onCrash' | 'dataDisks' | 'cdrom'>;
  /** The vm container. */
  launcher: 'ready' | 'terminating' | 'absent';
  disk: DiskObservation;
  qemu?: QemuObservation;
  signs?: GuestSigns;
  /** Absent without a liveness probe. */
  liveness?: LivenessResult;
}

/** Every action is safe to repeat or to lose, because the agent can be killed between saving a state and acting. */
export type Action = 'launch' | 'start' | 'pin' | 'resume' | 'pressPowerButton' | 'quit' | 'kill';

export interface Decision {
  state: PowerState;
  action?: Action;
}
