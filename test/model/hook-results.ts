/**
 * Fake lifecycle hooks with random durations, random failures and random user commands. HookRuns are built by
 * production code and removed the way the activities remove them.
 */

import { getLifecycleHook } from '../../core/hooks/lifecycle.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { WAIT_TEMPLATE } from '../../core/players/wait.ts';
import { getMarkedHookRunNames, getMoveMark, isWaitMark, type Mark } from '../../core/pods/marks.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { isActive, revisionOf } from '../../core/pods/predicates.ts';
import { POD_UID_LABEL } from '../../core/well-known-keys.ts';
import { HOOK_COMMANDS, type HookCommand, recordHookCommand } from '../../core/workload/hook-commands.ts';
import { isDisruptiveMove } from '../../core/workload/plan/disruption.ts';
import { buildHookRunForMark } from '../../core/workload/plan/hooks/hook-runs.ts';
import { getHookCommandTimes } from '../../core/workload/plan/hooks/lifecycle-hooks.ts';
import { getHookTypeForMark, getPreUpdateHookType } from '../../core/workload/plan/hooks/pod-hooks.ts';
import { hasFailed } from '../../core/workload/plan/hooks/unused-runs.ts';
import type { HookCommandState, Move } from '../../core/workload/plan/types.ts';
import { newWorkloadState } from '../../core/workload/state.ts';
import { recordTarget } from '../../core/workload/state-updates.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { REVISIONS } from './fixtures.ts';
import type { Random } from './random.ts';

type Strategies = Pick<
  GameWorkload['spec'],
  'preDeleteUpdateStrategy' | 'preInplaceUpdateStrategy' | 'postInplaceUpdateStrategy'
>;

const TEMPLATE = 'ask';
const HOOK = { hook: { templateName: TEMPLATE } };
const MAX_DURATION_MS = 6_000;

const toTimestamp = (ms: number): string => new Date(ms).toISOString();

const finishRun = (run: HookRun, phase: HookPhase, nowMs: number): HookRun => ({
  ...run,
  status: { ...run.status, phase, finishedAt: toTimestamp(nowMs) },
});

export const finishedMs = ({ status }: HookRun): number => Date.parse(status?.finishedAt ?? '');

export class RandomHooks {
  readonly strategies: Strategies;
  readonly templates: Record<string, HookTemplate> = {
    [TEMPLATE]: { metadata: { name: TEMPLATE }, spec: { metrics: [] } } as unknown as HookTemplate,
  };
  runs: HookRun[] = [];
  /** The scheduled finish time and result of each run, by name. */
  readonly #scheduledResults = new Map<string, { atMs: number; isFailure: boolean }>();
  /** Workload workflow state. Only the hook commands and the target revision are used. */
  readonly #state = newWorkloadState();
  readonly #random: Random;
  #mayFail = true;

  /**
   * `hooked` is the probability that the workload has hooks. If it does, `before` is the probability of a pre-delete
   * hook and `after` that of a post-update hook.
   */
  constructor(random: Random, { hooked, before, after } = { hooked: 0.3, before: 0.7, after: 0.4 }) {
    this.#random = random;
    this.strategies = random.chance(hooked)
      ? {
          ...(random.chance(before) ? { preDeleteUpdateStrategy: HOOK } : {}),
          ...(random.chance(0.4) ? { preInplaceUpdateStrategy: HOOK } : {}),
          ...(random.chance(after) ? { postInplaceUpdateStrategy: HOOK } : {}),
        }
      : {};
  }

  get decisions(): HookCommandState {
    return this.#state.hookCommands;
  }

  setTarget(revision: string, nowMs: number): void {
    recordTarget(this.#state, revision, nowMs);
  }

  /**
   * Creates the HookRun unless it exists. Sometimes skips it, to simulate a worker crash right after the mark write.
   */
  start(workload: GameWorkload, pod: Pod, mark: Mark, nowMs: number): void {
    const name = mark.hookRun;
    const exists = this.runs.some(({ metadata }) => metadata.name === name);
    const built = buildHookRunForMark(pod, mark, {
      workload,
      template: isWaitMark(mark) ? WAIT_TEMPLATE : this.templates[TEMPLATE]!,
      revisions: REVISIONS,
    });
    if (exists || built === undefined || 'unresolved' in built || this.#random.chance(0.05)) return;
    const { metadata, ...rest } = built.hookRun;
    this.runs.push({
      ...rest,
      metadata: { ...metadata, creationTimestamp: toTimestamp(nowMs) },
      status: { phase: 'Running' },
    });
    const isFailure = this.#mayFail && this.#random.chance(0.25);
    this.#scheduledResults.set(name, { atMs: nowMs + this.#random.below(MAX_DURATION_MS), isFailure });
  }

  /** Finishes runs that are due or have `spec.terminate` set. */
  advanceTo(nowMs: number): void {
    this.runs = this.runs.map((run) => {
      const { atMs, isFailure } = this.#scheduledResults.get(run.metadata.name)!;
      if (isTerminal(run.status?.phase)) return run;
      if (run.spec.terminate === true) return finishRun(run, 'Terminated', nowMs);
      return atMs > nowMs ? run : finishRun(run, isFailure && this.#mayFail ? 'Failed' : 'Successful', nowMs);
    });
  }

  terminate(name: string): void {
    this.runs = this.runs.map((run) =>
      run.metadata.name === name ? { ...run, spec: { ...run.spec, terminate: true } } : run,
    );
  }

  /**
   * Cleans up runs that the pod no longer references after a write. Sometimes stops early, to simulate a worker crash.
   */
  cleanUp(before: Pod, after: Pod | undefined): void {
    const awaited = after === undefined ? [] : getMarkedHookRunNames(after);
    for (const name of getMarkedHookRunNames(before).filter((each) => !awaited.includes(each))) {
      const roll = this.#random.next();
      if (roll < 0.1) continue;
      if (roll < 0.2) this.terminate(name);
      else this.remove(this.runs.filter((run) => run.metadata.name === name && !hasFailed(run)));
    }
  }

  remove(runs: readonly HookRun[]): void {
    if (runs.length > 0) this.runs = this.runs.filter((run) => !runs.includes(run));
  }

  /** Sends a random hook command for one pod or for all pods. */
  sendRandomCommand(pods: readonly string[], nowMs: number): void {
    const pod = this.#random.chance(0.5) ? undefined : this.#random.pick(pods);
    this.sendCommand(this.#random.pick(HOOK_COMMANDS)!, pod, nowMs);
  }

  sendCommand(command: HookCommand, pod: string | undefined, nowMs: number): void {
    recordHookCommand(this.#state, command, { pod }, nowMs);
  }

  /** Retries failed and terminated runs. No run fails afterward. */
  retry(nowMs: number): void {
    for (const { metadata, spec } of this.runs) {
      const { abortedAtMs } = getHookCommandTimes(this.decisions, this.getPodName(metadata.labels?.[POD_UID_LABEL]));
      if (spec.terminate === true || Date.parse(metadata.creationTimestamp!) <= abortedAtMs)
        this.terminate(metadata.name);
    }
    this.sendCommand('retry', undefined, nowMs);
    this.#mayFail = false;
    this.advanceTo(nowMs);
  }

  /** Pod uids in the model start with the pod name. */
  getPodName = (uid = ''): string => uid.slice(0, uid.indexOf('/'));

  /** Whether the run succeeded, or failed and was skipped by a user. */
  hasPassed(run: HookRun | undefined, pod: string): boolean {
    if (run?.status?.phase === 'Successful') return true;
    return (
      run !== undefined && hasFailed(run) && finishedMs(run) <= getHookCommandTimes(this.decisions, pod).skippedAtMs
    );
  }

  /** Finds the run that the mark names, provided it belongs to this pod's uid. */
  findRun({ metadata: { uid } }: Pod, mark: Mark | undefined): HookRun | undefined {
    const isOwn = ({ metadata }: HookRun) =>
      metadata.name === mark?.hookRun && metadata.labels?.[POD_UID_LABEL] === uid;
    return this.runs.find(isOwn);
  }

  /** Whether the move takes a Running pod out of service before the required hook has passed. */
  bypassesHook(workload: GameWorkload, pod: Pod, move: Move): boolean {
    const isDelete = move.act === 'delete' && move.force !== true;
    const isUpdate =
      move.act === 'close-gate' || (move.act === 'patch-images' && isDisruptiveMove(move) && move.isHot !== true);
    const isInProgress =
      (move.act === 'patch-images' || move.act === 'close-gate') && revisionOf(pod) === move.revision;
    if (!(isDelete || isUpdate) || isInProgress || !isActive(pod) || pod.status?.phase !== 'Running') return false;
    const hookType = isDelete ? 'predelete' : getPreUpdateHookType(workload);
    const mark = getMoveMark(pod);
    const isOnlyWait = getLifecycleHook(workload, hookType) === undefined;
    const isSameHook = mark !== undefined && (isOnlyWait || getHookTypeForMark(mark) === hookType);
    const hasPassed = isSameHook && this.hasPassed(this.findRun(pod, mark), pod.metadata.name);
    const mustWait = workload.spec.players !== undefined && playerStateOf(pod) !== 'empty';
    return (!isOnlyWait || mustWait) && !hasPassed;
  }
}
