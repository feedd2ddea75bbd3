/**
 * Implements `startRollout`. A workload has at most one running rollout, and each has a unique number. Every step is
 * safe to repeat, in a retry or from another process. The loser of a race reads the latest run again.
 */
import type { Change } from '../../core/rollout/change.ts';
import type { Supersede } from '../../core/rollout/messages.ts';
import type { Attempt } from '../attempt.ts';
import type { ChangeReader } from './read-change.ts';
import type { RolloutKey, StartedRollout, StartRolloutRequest } from './types.ts';

/** Stored in each run's memo, which survives continue-as-new and can be read without a worker. */
export interface RolloutMemo {
  number: number;
  uid: string;
  toRevision: string;
}

/** The latest run of a workload's rollout workflow ID. */
export interface RolloutRun {
  runId: string;
  /** `lost` means closed without a result. A rollout that did not ship has one. */
  state: 'running' | 'completed' | 'lost';
  /** Absent if Holdfast did not start the run. */
  memo?: RolloutMemo;
}

/** The operations that `startRollout` needs. All but `beginChangeRead` and `reportLostHistory` go to Temporal. */
export interface RolloutRuns {
  /** Returns null if there is no run within the retention period. */
  newest(key: RolloutKey): Promise<RolloutRun | null>;
  /** Does nothing if the run has already closed. */
  supersede(key: RolloutKey, runId: string, message: Supersede): Promise<void>;
  /** Resolves when the run closes with any status. @throws the signal's reason. */
  waitForEnd(key: RolloutKey, runId: string, signal: AbortSignal): Promise<void>;
  /** For a superseded run that fails to close. Does nothing if the run has already closed. */
  terminate(key: RolloutKey, runId: string, reason: string): Promise<void>;
  beginChangeRead: ChangeReader;
  /** `change` goes into the run's details. Returns null if a run is already open. */
  start(request: StartRolloutRequest, change?: Change): Promise<Pick<StartedRollout, 'first'> | null>;
  /** Called once the run that replaces a deleted one has started. */
  reportLostHistory(key: RolloutKey): void;
}

/** A superseded run normally closes within seconds. One with a broken worker or hook must not block the workload. */
const SUPERSEDE_TIMEOUT_MS = 30_000;

/** The action to take, given the latest run. */
type Choice =
  | { act: 'keep'; number: number; isOver: boolean }
  | { act: 'supersede'; runId: string; number: number }
  | { act: 'start'; number: number; restarted: boolean };

/**
 * @throws the signal's reason, or a retryable Temporal client error.
 * @throws Error (retryable) if it runs as a local activity and the requested run has closed.
 */
export async function startRollout(
  runs: RolloutRuns,
  request: StartRolloutRequest,
  { signal, isLocal = false }: Attempt,
): Promise<StartedRollout> {
  const { key, toRevision: revision, rolledBack, pods } = request;
  for (;;) {
    signal.throwIfAborted();
    // The first pod write waits for such a request, so its two reads overlap. Most other requests start nothing.
    const begun = request.takesFirstAllowance && runs.beginChangeRead(key);
    const newest = await runs.newest(key);
    const choice = choose(request, newest);
    if (isLocal && isForClosedRun(choice))
      throw new Error(
        `rollout ${choice.number} has closed, and its final signal may be buffered behind this workflow task`,
      );
    if (choice.act === 'keep') return { number: choice.number, restarted: false, isOver: choice.isOver, isNew: false };
    if (choice.act === 'start') {
      const { number, restarted } = choice;
      const finishRead = begun ?? runs.beginChangeRead(key);
      const change = await finishRead(findRevisionBefore(request, newest), revision);
      const started = await runs.start({ ...request, number, rollbackRequest: change?.rollbackRequest }, change);
      if (started === null) continue;
      if (restarted && newest === null) runs.reportLostHistory(key);
      return { number, restarted, isOver: false, isNew: true, ...started };
    } else {
      await runs.supersede(key, choice.runId, {
        number: choice.number,
        revision,
        rolledBack,
        stableRevision: request.fromRevision,
        ...(pods && { pods }),
      });
      await waitOrTerminate(runs, key, choice.runId, signal);
    }
  }
}

/** A return to the stable revision undoes the rollout before it. */
const findRevisionBefore = ({ uid, fromRevision, toRevision }: StartRolloutRequest, last: RolloutRun | null): string =>
  fromRevision === toRevision && last?.memo?.uid === uid ? last.memo.toRevision : fromRevision;

/**
 * A workflow receives no signals while a local activity runs. It would learn that the rollout has closed before
 * receiving the final signal, and mistake a successful rollout for an incomplete one. With a regular activity the
 * signal arrives first.
 */
const isForClosedRun = (choice: Choice): boolean =>
  (choice.act === 'keep' && choice.isOver) || (choice.act === 'start' && choice.restarted);

async function waitOrTerminate(runs: RolloutRuns, key: RolloutKey, runId: string, signal: AbortSignal): Promise<void> {
  const timeout = AbortSignal.timeout(SUPERSEDE_TIMEOUT_MS);
  try {
    await runs.waitForEnd(key, runId, AbortSignal.any([signal, timeout]));
  } catch (error) {
    signal.throwIfAborted();
    if (!timeout.aborted) throw error;
    await runs.terminate(key, runId, 'superseded and did not close in time');
  }
}

function choose(request: StartRolloutRequest, run: RolloutRun | null): Choice {
  const memo = run?.memo;
  const next = Math.max(request.number, request.firstNumber ?? 1, (memo?.number ?? 0) + 1);
  if (run === null) return { act: 'start', number: next, restarted: hasRunBefore(request) };
  if (memo !== undefined && satisfiesRequest(request, run, memo)) return keepOrRestart(run, memo);
  if (run.state === 'running') return { act: 'supersede', runId: run.runId, number: next };
  return { act: 'start', number: next, restarted: false };
}

/** A workload that recovers from its status sends `resumeAt` for a new rollout too, but with nothing to resume. */
const hasRunBefore = ({ isRepair, resumeAt: at }: StartRolloutRequest): boolean =>
  isRepair === true || (at !== undefined && (at.paused || at.aborted || at.stepIndex > 0 || at.release !== undefined));

/**
 * Whether the run is the requested one or equivalent to it. UID and target revision must match, because a workload
 * workflow that was reset may reuse numbers.
 */
function satisfiesRequest(
  { uid, number, toRevision }: StartRolloutRequest,
  { state }: RolloutRun,
  memo: RolloutMemo,
): boolean {
  if (memo.uid !== uid || memo.toRevision !== toRevision) return false;
  return memo.number === number || (memo.number > number && state === 'running');
}

/** A run that closed without a result is restarted with the same number. */
const keepOrRestart = ({ state }: RolloutRun, { number }: RolloutMemo): Choice =>
  state === 'lost' ? { act: 'start', number, restarted: true } : { act: 'keep', number, isOver: state === 'completed' };
