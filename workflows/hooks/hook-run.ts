/**
 * The workflow of one HookRun, from its first measurement to its result and its expiry. One activity measures, writes
 * the status and resumes from it after a crash. The workflow restarts that activity when the object changes, and
 * signals the rollout if the HookRun belongs to a canary step.
 */

import {
  CancellationScope,
  continueAsNew,
  getExternalWorkflowHandle,
  isCancellation,
  log,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import type {
  FinishedHookRun,
  HookActivities,
  HookRunGone,
  HookRunOutcome,
  HookRunProgress,
  MetricProgress,
  ReportedHookProgress,
} from '../../activities/hooks/types.ts';
import { quote } from '../../core/audit/text.ts';
import type { Finished, Wake } from '../../core/rollout/messages.ts';
import { writeNote } from '../audit/notes.ts';
import { type ObjectKey, rolloutId } from '../ids.ts';
import { finished, wake } from '../messages.ts';
import { HOOK_QUEUE } from '../queues.ts';
import { failWithResult } from '../unsuccessful.ts';
import { listDeletionNotes, listResultNotes } from './notes.ts';
import type { HookRunInput } from './start.ts';

/** An attempt ends by itself after 30 minutes. The heartbeat timeout detects a dead worker. */
const OPTIONS = {
  taskQueue: HOOK_QUEUE,
  startToCloseTimeout: '35m',
  heartbeatTimeout: '10s',
  retry: { initialInterval: '1s', backoffCoefficient: 2, maximumInterval: '30s' },
} as const;

/** Longer than an attempt normally lasts, so that it needs no heartbeat. A replay does not compare timeouts. */
const LONG_WAIT_OPTIONS = { ...OPTIONS, heartbeatTimeout: '90s' } as const;

/** Attempts are short, so they need no heartbeat. */
const EXPIRY_OPTIONS = { ...OPTIONS, startToCloseTimeout: '1m', heartbeatTimeout: undefined } as const;

/** The history grows with `wake` signals and progress results. */
const MAX_HISTORY_EVENTS = 2_000;

const { measureHookRun } = proxyActivities<HookActivities>(OPTIONS);
const { expireHookRun } = proxyActivities<HookActivities>(EXPIRY_OPTIONS);

/** Returns the result, or `Gone` if the object was deleted before it finished. */
export async function hookRun({ isLongWait, ...input }: HookRunInput): Promise<HookRunGone | FinishedHookRun> {
  const runner = new HookRunner(input, isLongWait);
  setHandler(wake, (request) => runner.onWake(request), { description: 'Reconcile request: the HookRun changed' });
  setCurrentDetails(describeMeasuring(input));
  for (;;) {
    if (runner.next !== undefined) await continueAsNew<typeof hookRun>(runner.next);
    const outcome = await runner.measure();
    if (outcome === undefined) continue;
    if (outcome.phase === 'Running') runner.showProgress(outcome);
    else if (outcome.phase === 'Gone') {
      if (outcome.liveUid !== undefined) runner.noteEnd(outcome);
      await continueIfRecreated(input, outcome);
      if (runner.result === undefined) await signalGone(input, 'it was deleted before it finished');
      runner.noteEnd(outcome);
      setCurrentDetails(describeGone(input));
      if (!runner.hasChanged) return close(input, runner.result ?? outcome);
    } else {
      await signalResult(input, outcome);
      setCurrentDetails(describeResult(input, outcome));
      runner.noteEnd(outcome);
      runner.result = outcome;
      if (!runner.hasChanged && outcome.deleteAt !== undefined) await expire(input, runner);
      if (!runner.hasChanged) return close(input, outcome);
    }
  }
}

/** A hook that was terminated or deleted has judged nothing. Most background hooks end that way. */
function close({ name }: HookRunInput, end: HookRunGone | FinishedHookRun): typeof end {
  if (end.phase === 'Gone' || !['Failed', 'Error', 'Inconclusive'].includes(end.phase)) return end;
  return failWithResult(`HookRun ${name} is ${end.phase}: ${end.message}`, end);
}

async function expire(input: HookRunInput, runner: HookRunner): Promise<void> {
  const end = await runner.expire();
  if (end?.phase === 'Gone') await continueIfRecreated(input, end);
}

/** A new HookRun with the same name has the same workflow id, so it becomes the next run. */
async function continueIfRecreated(input: HookRunInput, { liveUid, occasion }: HookRunGone): Promise<void> {
  if (liveUid !== undefined)
    await continueAsNew<typeof hookRun>({ ...input, uid: liveUid, generation: undefined, occasion });
}

/** Runs the activities and cancels them when the HookRun changes. */
class HookRunner {
  readonly #input: HookRunInput;
  readonly #maxLength: number;
  #generation: number;
  #scope: CancellationScope | undefined;
  #reported: ReportedHookProgress;
  #measured: string[] = [];
  #isNoted = false;
  result: FinishedHookRun | undefined;
  /** The object changed after the current activity started. */
  hasChanged = false;
  /** Input for continue-as-new, set once the history is too long. */
  next: HookRunInput | undefined;

  constructor(input: HookRunInput, isLongWait: true | undefined) {
    this.#reported = { state: '', untilMs: 0, isLongWait };
    this.#input = input;
    this.#maxLength = input.maxHistoryEvents ?? MAX_HISTORY_EVENTS;
    this.#generation = input.generation ?? 1;
  }

  /** Cancels the activity if the object's spec changed, or if it was deleted or recreated. */
  onWake(request: Wake): void {
    const { uid } = this.#input;
    if (typeof request?.uid !== 'string') return;
    const generation = request.uid === uid ? (request.generation ?? 0) : 0;
    const isChanged = request.uid !== uid || generation > this.#generation || request.reason === 'deleted';
    this.#generation = Math.max(this.#generation, generation);
    const length = this.#checkHistoryLength();
    // Canceling repeats unwritten measurements. Without a change, do it only to keep signals from filling the history.
    if (!isChanged && length <= 2 * this.#maxLength) return;
    this.hasChanged = true;
    // Somebody waits for the effect of the change, so the next attempt must fail over quickly.
    this.#reported = { ...this.#reported, isLongWait: undefined };
    this.#scope?.cancel();
  }

  /** Updates the UI. The next activity gets `shown`, so that it returns only for new progress. */
  showProgress({ metrics, measured = [], shown }: HookRunProgress): void {
    this.#measured = measured;
    this.#reported = shown;
    setCurrentDetails(describeMeasuring(this.#input, metrics));
    this.#checkHistoryLength();
  }

  /** Only the first end counts: a HookRun with a result is read again when it changes, and is deleted later. */
  noteEnd(end: HookRunGone | FinishedHookRun): void {
    if (this.#isNoted) return;
    this.#isNoted = true;
    const notes =
      end.phase === 'Gone'
        ? listDeletionNotes(this.#input, this.#measured, Date.now())
        : listResultNotes(this.#input, end);
    for (const note of notes) writeNote(note);
  }

  /** Returns the history length. If it is too long, requests continue-as-new for when the activity returns. */
  #checkHistoryLength(): number {
    const { historyLength } = workflowInfo();
    if (historyLength > this.#maxLength) this.next = { ...this.#input, generation: this.#generation };
    return historyLength;
  }

  measure(): Promise<HookRunOutcome | undefined> {
    const { namespace, name, uid } = this.#input;
    const request = { namespace, name, uid, shown: this.#reported };
    const summary = `measure HookRun ${name}`;
    const options = { ...(this.#reported.isLongWait ? LONG_WAIT_OPTIONS : OPTIONS), summary };
    return this.#runUntilChanged(() => measureHookRun.executeWithOptions(options, [request]));
  }

  expire(): Promise<HookRunGone | { phase: 'Kept' } | undefined> {
    const { namespace, name, uid } = this.#input;
    const summary = `delete HookRun ${name} when it expires`;
    const options = { ...EXPIRY_OPTIONS, summary };
    return this.#runUntilChanged(() => expireHookRun.executeWithOptions(options, [{ namespace, name, uid }]));
  }

  /** Returns undefined if a change to the object canceled `work`. */
  async #runUntilChanged<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    const scope = new CancellationScope();
    this.#scope = scope;
    this.hasChanged = false;
    try {
      return await scope.run(work);
    } catch (error) {
      if (isCancellation(error) && scope.consideredCancelled && !CancellationScope.current().consideredCancelled) {
        return undefined;
      }
      throw error;
    } finally {
      this.#scope = undefined;
    }
  }
}

/** Only canary steps need the signal. The planner reads lifecycle hook results from the HookRun status. */
async function signalResult(input: HookRunInput, result: FinishedHookRun): Promise<void> {
  const { type, name, phase, message, measured, workload } = result;
  if (type !== 'canary-step' || workload === undefined) await signalGone(input, 'another HookRun has its name now');
  else await signalFinished({ ...workload, namespace: input.namespace }, { hookRun: name, phase, message, measured });
}

/** Without this signal the rollout would wait forever for a HookRun that no longer exists. */
async function signalGone({ namespace, name, step }: HookRunInput, message: string): Promise<void> {
  if (step !== undefined) await signalFinished({ ...step, namespace }, { hookRun: name, phase: 'Gone', message });
}

async function signalFinished(workload: ObjectKey, message: Finished): Promise<void> {
  try {
    await getExternalWorkflowHandle(rolloutId(workload)).signal(finished, message);
  } catch (error) {
    if (isCancellation(error)) throw error;
    log.info('no rollout is waiting for this HookRun', { hookRun: message.hookRun });
  }
}

// The "current details" of a HookRun in the Temporal UI, as Markdown.

/** `metrics` is the last activity result. The pending activity's heartbeat has newer measurements. */
function describeMeasuring({ namespace, name }: HookRunInput, metrics: readonly MetricProgress[] = []): string {
  return [
    `Measuring HookRun \`${namespace}/${name}\`. Its values: \`kubectl get hookrun -n ${namespace} ${name} -o yaml\``,
    ...listMetrics(metrics),
    `To terminate it: \`kubectl patch hookrun -n ${namespace} ${name} --type merge -p '{"spec":{"terminate":true}}'\``,
  ].join('\n\n');
}

function describeResult({ namespace, name }: HookRunInput, result: FinishedHookRun): string {
  const { phase, message, metrics = [], deleteAt } = result;
  return [
    `HookRun \`${namespace}/${name}\`: **${phase}**${message === '' ? '' : `, ${quote(message, 1024)}`}`,
    ...listMetrics(metrics),
    ...(deleteAt === undefined ? [] : [`The object will be deleted at ${deleteAt}, unless it is still in use.`]),
  ].join('\n\n');
}

function describeGone({ namespace, name }: HookRunInput): string {
  return `HookRun \`${namespace}/${name}\` was deleted.`;
}

function listMetrics(metrics: readonly MetricProgress[]): string[] {
  if (metrics.length === 0) return [];
  const items = metrics.map(({ name, phase, measured, last }) => {
    const latest = [
      last && `, the last ${last.phase}`,
      last?.at && ` at ${last.at}`,
      last?.message && `: ${quote(last.message)}`,
    ];
    return `- ${quote(name)}: ${phase}, ${measured} measured${latest.join('')}`;
  });
  return [items.join('\n')];
}
