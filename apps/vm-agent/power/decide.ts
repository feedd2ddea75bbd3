/** The power state machine. It is pure: the agent saves the returned state, and then performs the action. */

import { storageOf } from '../../../core/compute-node/disks/data-disk-kinds.ts';
import { LIVENESS_PROBE_FAILED } from '../../../core/compute-node/guest-faults.ts';
import type { PowerRequest } from '../../../core/compute-node/protocol.ts';
import { backoffMs } from '../../agent-common/failure.ts';
import { BOOT_MS } from '../health/faults.ts';
import { hasUnwatchedStart } from '../old-formats.ts';
import type { Boot, Decision, ExitCause, GuestSigns, PowerObservation, PowerState, Shutdown } from './types.ts';

/** A guest that is still booting misses the power button. */
const PRESS_INTERVAL_MS = 2000;
/** How long qemu has to close the disk and exit before it is killed. */
const QUIT_TIMEOUT_MS = 5000;
const RESUME_INTERVAL_MS = 3000;
/** A guest that has run this long is no longer crashing consecutively. */
const STABLE_MS = 600_000;
/** Limits the rate of boots and status writes of a guest that resets or powers off immediately. */
const MIN_BOOT_INTERVAL_MS = 5000;

/** A request ends every wait, and what earlier boots have counted. */
const FRESH_START = {
  isHalted: false,
  notBeforeMs: undefined,
  startFailures: 0,
  quickReboots: undefined,
  hasFailedProbe: undefined,
};

type ShutdownRequest = NonNullable<PowerRequest['restart']>;
type BootedState = PowerState & { boot: Boot };

export function decide(previous: PowerState, observation: PowerObservation): Decision {
  const { qemu, request } = observation;
  let state = previous;
  if (state.boot && qemu?.state === 'exited') state = recordExit(state, state.boot, qemu.cause, observation);
  if (!request) return { state };
  if (request.sequence > state.sequence) state = { ...state, ...FRESH_START, sequence: request.sequence };
  const { boot } = state;
  if (!boot) return decideWhileOff(state, request, observation);
  if (boot.shutdown?.forced)
    return { state, action: observation.nowMs - boot.shutdown.forced.atMs < QUIT_TIMEOUT_MS ? 'quit' : 'kill' };
  if (boot.startedAtMs === undefined) return decideWhileStarting({ ...state, boot }, request, observation);
  return decideWhileOn({ ...state, boot }, request, observation);
}

/** The restart that has no result yet. */
export function pendingRestart(state: PowerState, { restart }: PowerRequest): ShutdownRequest | undefined {
  return restart && restart.sequence > (state.restart?.sequence ?? 0) ? restart : undefined;
}

/** Whether the next boot puts the CD first. A restart that asks for that ends with the start of one boot. */
export const wantsCdFirst = (
  state: PowerState,
  request: PowerRequest,
  { cdrom }: PowerObservation['policy'],
): boolean => cdrom?.bootFirst === true || pendingRestart(state, request)?.cd === true;

const updateBoot = (state: BootedState, change: Partial<Boot>): BootedState => ({
  ...state,
  boot: { ...state.boot, ...change },
});

function decideWhileOff(
  state: PowerState,
  request: PowerRequest,
  { disk, launcher, nowMs, policy }: PowerObservation,
): Decision {
  const shouldRun = request.state === 'Running' && !state.isHalted && nowMs >= (state.notBeforeMs ?? 0);
  if (!shouldRun || disk.state !== 'ready' || launcher !== 'ready') return { state };
  const isCdFirst = wantsCdFirst(state, request, policy) || undefined;
  const boot = { id: state.lastBootId + 1, sequence: state.sequence, isCdFirst };
  return { state: { ...state, boot, lastBootId: boot.id, notBeforeMs: undefined }, action: 'launch' };
}

function decideWhileStarting(state: BootedState, request: PowerRequest, observation: PowerObservation): Decision {
  const { qemu, launcher, nowMs } = observation;
  if (request.state === 'Stopped') return cutPower(state, 'Requested', nowMs);
  if (launcher === 'terminating') return cutPower(state, 'ContainerStopped', nowMs);
  const { isCdFirst } = state.boot;
  if (wantsCdFirst(state, request, observation.policy) !== Boolean(isCdFirst))
    return cutPower(state, 'Requested', nowMs);
  if (qemu?.state === 'queued') return { state, action: 'start' };
  if (qemu?.state === 'unpinned') return { state, action: 'pin' };
  if (qemu?.state !== 'prelaunch') {
    // A restart replaces a qemu that hangs while it starts.
    const restart = pendingRestart(state, request);
    return restart && restart.sequence > state.boot.sequence ? cutPower(state, 'Requested', nowMs) : { state };
  }
  // Counting before the guest runs means that no boot is missed or counted twice, whenever the agent is killed.
  const medium = { isFromCd: isCdFirst, isMediumKnown: false };
  const started = updateBoot(state, { startedAtMs: nowMs, sequence: state.sequence, ...medium });
  if (isCdFirst) started.hasDiskBooted = undefined;
  const dataDisks = observation.policy.dataDisks?.map(storageOf);
  const counted = { ...started, bootCount: state.bootCount + 1, startFailures: 0, lastExit: undefined, dataDisks };
  return { state: completeRestart(counted, request), action: 'resume' };
}

function completeRestart(state: BootedState, request: PowerRequest): BootedState {
  const restart = pendingRestart(state, request);
  if (!restart || restart.sequence > state.boot.sequence) return state;
  return { ...state, restart: { sequence: restart.sequence, result: 'Completed' } };
}

function decideWhileOn(previous: BootedState, request: PowerRequest, observation: PowerObservation): Decision {
  const { nowMs } = observation;
  let state = recordMedium(completeRestart(previous, request), observation.signs);
  const uptimeMs = nowMs - state.boot.startedAtMs!;
  if (uptimeMs >= BOOT_MS) state = { ...state, quickReboots: undefined };
  if (uptimeMs >= STABLE_MS && !state.hasFailedProbe) state = { ...state, crashCount: 0 };
  if (request.state === 'Stopped') return shutDown(state, { ...request, fallback: 'Hard' }, observation);
  const restart = pendingRestart(state, request);
  if (restart) return shutDown(state, restart, observation);
  if (observation.liveness === 'failed') return restartForProbe(state, request, observation);
  return keepRunning(forgetShutdown(state, observation), observation);
}

/** A driver on the network card means that a system runs. What that reads afterwards says nothing about its start. */
function recordMedium(state: BootedState, { medium, network }: Partial<GuestSigns> = {}): BootedState {
  // Such a guest may have read much of its CD since. A mistake would turn its probe off.
  if (hasUnwatchedStart(state.boot) && medium !== 'disk') return state;
  const isSettled = state.boot.isMediumKnown || medium === undefined;
  const isFromCd = (isSettled ? state.boot.isFromCd : medium === 'cd') || undefined;
  if (network !== 'down' && network !== 'up') return updateBoot(state, { isFromCd });
  return { ...updateBoot(state, { isFromCd, isMediumKnown: true }), ...(!isFromCd && { hasDiskBooted: true }) };
}

/** Nothing takes back a power button press. Until the deadline, a guest that powers off is booted again. */
function forgetShutdown(state: BootedState, { liveness, nowMs }: PowerObservation): BootedState {
  const { shutdown } = state.boot;
  // A guest that was paused during its shutdown can power off long after the deadline.
  if (shutdown && (nowMs < shutdown.deadlineMs || (shutdown.isForProbe && liveness === 'undecided'))) return state;
  const hasFailedProbe = liveness === 'undecided' ? state.hasFailedProbe : undefined;
  return { ...updateBoot(state, { shutdown: undefined }), hasFailedProbe };
}

/** Often only the application hangs, so the guest gets the chance to shut down. */
function restartForProbe(state: BootedState, request: PowerRequest, observation: PowerObservation): Decision {
  const { nowMs } = observation;
  const { shutdown } = state.boot;
  if (!shutdown?.isForProbe) {
    const begun = { sequence: state.sequence, deadlineMs: nowMs + request.gracePeriodSeconds * 1000, isForProbe: true };
    const lastInterruption = { time: new Date(nowMs).toISOString(), ...LIVENESS_PROBE_FAILED };
    return { state: { ...updateBoot(state, { shutdown: begun }), hasFailedProbe: true, lastInterruption } };
  }
  if (nowMs < shutdown.deadlineMs) return pressButton(state, shutdown, observation);
  const forced = { atMs: nowMs, reason: 'ForcedAfterGrace' } as const;
  return { state: updateBoot(state, { shutdown: { ...shutdown, forced } }), action: 'quit' };
}

function shutDown(state: BootedState, request: ShutdownRequest, observation: PowerObservation): Decision {
  const { nowMs } = observation;
  const { sequence, mode, gracePeriodSeconds, fallback } = request;
  if (mode === 'Hard') return cutPower(state, 'Requested', nowMs);
  const begun = state.boot.shutdown;
  const shutdown = begun?.sequence === sequence ? begun : { sequence, deadlineMs: nowMs + gracePeriodSeconds * 1000 };
  if (nowMs >= shutdown.deadlineMs) {
    if (fallback === 'Hard') return cutPower(state, 'ForcedAfterGrace', nowMs);
    return { state: { ...updateBoot(state, { shutdown: undefined }), restart: { sequence, result: 'GuestIgnored' } } };
  }
  return pressButton(state, shutdown, observation);
}

function pressButton(state: BootedState, shutdown: Shutdown, observation: PowerObservation): Decision {
  const { nowMs } = observation;
  if (shutdown.pressedAtMs !== undefined && nowMs - shutdown.pressedAtMs < PRESS_INTERVAL_MS)
    return keepRunning(state, observation);
  return { state: updateBoot(state, { shutdown: { ...shutdown, pressedAtMs: nowMs } }), action: 'pressPowerButton' };
}

function cutPower(state: BootedState, reason: NonNullable<Shutdown['forced']>['reason'], nowMs: number): Decision {
  const shutdown = { sequence: state.sequence, deadlineMs: nowMs, forced: { atMs: nowMs, reason } };
  return { state: updateBoot(state, { shutdown }), action: 'quit' };
}

function keepRunning(state: BootedState, { qemu, nowMs }: PowerObservation): Decision {
  if (qemu?.state === 'broken') return { state, action: 'kill' };
  if (qemu?.state === 'prelaunch') return { state, action: 'resume' };
  // A resumed guest pauses again if the disk is still full. Waiting keeps those attempts out of the status.
  const { ioError } = state.boot;
  if (ioError && nowMs - ioError.resumedAtMs < RESUME_INTERVAL_MS) return { state };
  if (qemu?.state === 'paused') {
    const { reason, dataDisk } = qemu;
    return { state: updateBoot(state, { ioError: { reason, dataDisk, resumedAtMs: nowMs } }), action: 'resume' };
  }
  return { state: qemu?.state === 'running' ? updateBoot(state, { ioError: undefined }) : state };
}

/** What follows the end of a qemu process: policies, crash counting and backoff. */
function recordExit(previous: PowerState, boot: Boot, exit: ExitCause, observation: PowerObservation): PowerState {
  const { nowMs, policy } = observation;
  const { interruption, ...cause } = exit;
  const state = { ...previous, boot: undefined, lastExit: cause };
  if (interruption && boot.startedAtMs !== undefined && !boot.shutdown?.forced)
    state.lastInterruption = { time: new Date(nowMs).toISOString(), ...interruption };
  if (boot.shutdown?.isForProbe)
    return backOff({ ...state, hasFailedProbe: true, lastExit: LIVENESS_PROBE_FAILED }, nowMs);
  if (boot.shutdown) return { ...state, lastExit: { reason: boot.shutdown.forced?.reason ?? 'Requested' } };
  if (cause.reason === 'ContainerStopped') return state;
  if (boot.startedAtMs === undefined) {
    const startFailures = state.startFailures + 1;
    const lastExit = cause.reason === 'Crashed' ? { ...cause, reason: 'StartFailed' } : cause;
    return { ...state, lastExit, startFailures, notBeforeMs: nowMs + backoffMs(startFailures) };
  }
  if (cause.reason === 'GuestReboot' || cause.reason === 'GuestShutdown') {
    const isHalted = cause.reason === 'GuestShutdown' && policy.onGuestShutdown === 'Stop';
    // A guest that powers off after each short job is no loop.
    const isQuick = cause.reason === 'GuestReboot' && nowMs - boot.startedAtMs < BOOT_MS;
    const quickReboots = isQuick ? (state.quickReboots ?? 0) + 1 : undefined;
    return { ...state, isHalted, quickReboots, notBeforeMs: Math.min(nowMs, boot.startedAtMs) + MIN_BOOT_INTERVAL_MS };
  }
  return backOff({ ...state, isHalted: policy.onCrash === 'Stop' }, nowMs);
}

/** The first crash is followed by a boot at once. */
const backOff = (state: PowerState, nowMs: number): PowerState => ({
  ...state,
  crashCount: state.crashCount + 1,
  notBeforeMs: nowMs + backoffMs(state.crashCount),
});
