/** Derives what the agent reports from the state machine. */
import { isCrash } from '../../../core/compute-node/event-actions.ts';
import { LIVENESS_PROBE_FAILED, REBOOT_LOOP } from '../../../core/compute-node/guest-faults.ts';
import type { PowerRequest, PowerStatus } from '../../../core/compute-node/protocol.ts';
import { diskField } from '../disk/data-disks.ts';
import { findGuestFault, isInRebootLoop } from '../health/faults.ts';
import { pendingRestart } from './decide.ts';
import type { Boot, IoError, PowerObservation, PowerState } from './types.ts';

export type Summary = Pick<PowerStatus, 'state' | 'reason' | 'message' | 'neededGiB'>;

const CRASH_LOOP_COUNT = 5;

const CD_TAKES_SPACE = ' Removing spec.cdrom frees the space of the CD.';

const pauseMessage = ({ reason, dataDisk }: IoError, { cdrom }: PowerObservation['policy']): string =>
  reason === 'NoSpace'
    ? `The storage of ${diskField(dataDisk)} is full. The guest resumes when there is space.${dataDisk === undefined && (cdrom?.sha256 ?? cdrom?.containerDisk) ? CD_TAKES_SPACE : ''}`
    : `A write to the storage of ${diskField(dataDisk)} failed. The guest resumes when the write succeeds.`;

/** `state` is the result of `decide` for this observation. */
export function summarize(state: PowerState, observation: PowerObservation): Summary {
  const { request } = observation;
  const { boot, lastExit } = state;
  if (request?.state === 'Stopped') {
    if (boot) return { state: 'stopping' };
    return { state: 'stopped', reason: lastExit?.reason === 'ForcedAfterGrace' ? lastExit.reason : 'Requested' };
  }
  if (boot?.startedAtMs !== undefined) return summarizeGuest(state, boot, observation);
  if (!request) return { state: 'provisioning', reason: 'WaitingForRequest' };
  return state.isHalted ? { state: 'stopped', ...lastExit } : summarizeStart(state, request, observation);
}

function summarizeGuest(state: PowerState, boot: Boot, observation: PowerObservation): Summary {
  const { request, launcher, qemu } = observation;
  if (launcher === 'terminating') return { state: 'stopping', reason: 'ContainerStopped' };
  if (boot.shutdown?.isForProbe && (observation.liveness === 'failed' || boot.shutdown.forced))
    return { state: 'restarting', ...LIVENESS_PROBE_FAILED };
  if (boot.shutdown?.forced || (request && pendingRestart(state, request))) return { state: 'restarting' };
  if (boot.ioError)
    return { state: 'paused', reason: boot.ioError.reason, message: pauseMessage(boot.ioError, observation.policy) };
  return { state: qemu?.state === 'prelaunch' ? 'starting' : 'running', ...findGuestFault(state, observation) };
}

function summarizeStart(state: PowerState, request: PowerRequest, { disk }: PowerObservation): Summary {
  const { boot, lastExit, crashCount } = state;
  if (disk.state === 'failed') return { state: 'failed', ...disk.cause };
  if (disk.state === 'importing') return { state: 'provisioning', reason: 'ImportingImage', message: disk.message };
  if (state.startFailures > 0 && lastExit?.reason !== 'ContainerStopped') return { state: 'failed', ...lastExit };
  if (!boot && lastExit && isCrash(lastExit.reason) && crashCount >= CRASH_LOOP_COUNT) {
    const message = `The VM crashed ${crashCount} times in a row, and restarts after a delay. ${lastExit.message}`;
    return { state: 'failed', reason: 'CrashLoop', message };
  }
  if (pendingRestart(state, request)) return { state: 'restarting' };
  if (isInRebootLoop(state) && !isCrash(lastExit?.reason)) return { state: 'starting', ...REBOOT_LOOP };
  return { state: 'starting', ...(lastExit?.reason !== 'ForcedAfterGrace' && lastExit) };
}
