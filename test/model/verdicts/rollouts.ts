/** The product's rollouts and HookRuns, without Temporal. Its own arguments select the samples of each measurement. */
import { findMissingSuccess } from '../../../core/hooks/latest-measurements.ts';
import { resolveLiveArguments } from '../../../core/hooks/live-arguments.ts';
import { resolveMetricRules } from '../../../core/hooks/metric-defaults.ts';
import { applyMeasurement } from '../../../core/hooks/metric-result.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { findCrash, findLatestCrash } from '../../../core/pods/crash.ts';
import { applySupersede } from '../../../core/rollout/events.ts';
import { resumePointOf } from '../../../core/rollout/initial-state.ts';
import type { RolloutStart } from '../../../core/rollout/state.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import type { HookRun, MetricResult } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { RolloutScenario } from '../../support/fixtures/rollout.ts';
import type { Draw } from './draw.ts';
import type { Nodes } from './nodes.ts';

const MIN_WINDOW_MS = 3_000;
const WINDOW = new Map(Object.entries({ MinWindow: `${MIN_WINDOW_MS}ms`, MaxWindow: '12s' }));

type Start = Partial<RolloutStart> & Pick<RolloutStart, 'steps' | 'fromRevision' | 'toRevision'>;

interface Measuring {
  createdAtMs: number;
  dueAtMs: number;
  result?: MetricResult;
}

export class Rollouts {
  current: RolloutScenario | undefined;
  onViolation = (_violation: string): void => {};
  readonly #runs = new Map<string, Measuring>();
  readonly #draw: Draw;
  readonly #nodes: Nodes;
  readonly #revisionOf: (pod: Pod) => string;

  constructor(draw: Draw, nodes: Nodes, revisionOf: (pod: Pod) => string) {
    this.#draw = draw;
    this.#nodes = nodes;
    this.#revisionOf = revisionOf;
  }

  get #canary(): Pod[] {
    return [...this.#nodes.pods.values()].filter((pod) => this.#revisionOf(pod) === this.current?.state.toRevision);
  }

  /** The phase of the background hook's latest measurement. */
  get latest(): string | undefined {
    return this.#runs.get(this.current?.state.background?.hookRun ?? '')?.result?.measurements?.at(-1)?.phase;
  }

  start(start: Start): void {
    const number = (this.current?.state.number ?? 0) + 1;
    const by = {
      number,
      revision: start.toRevision,
      rolledBack: !!start.rolledBack,
      stableRevision: start.fromRevision,
    };
    if (this.current) this.current.state = applySupersede(this.current.state, by, this.#nodes.nowMs);
    this.#runs.clear();
    this.#run({ ...start, number });
  }

  /** Replaces a workflow run that was lost. Its HookRuns go on. */
  restore(resumeAt = resumePointOf(this.current!.state.view), start: Partial<Start> = {}): void {
    const { steps, fromRevision, toRevision, rolledBack, safeguards, number, clock } = this.current!.state;
    const settings = { steps, safeguards, progressDeadlineSeconds: clock.limitMs && clock.limitMs / 1000 };
    this.#run({ ...settings, fromRevision, toRevision, rolledBack, ...start, number, resumeAt });
  }

  #run({ steps, ...start }: Start): void {
    const workload = `${this.#draw.kind.toLowerCase()}/default/lobby`;
    const rollout = new RolloutScenario(steps, { ...start, workload }, this.#nodes.nowMs);
    rollout.staysAvailable = false;
    rollout.readEvidence = ({ readsPods, hookRun, sinceMs }) => {
      const { result } = this.#runs.get(hookRun ?? '') ?? {};
      const run = { spec: { metrics: [this.#draw.metric] }, status: { metricResults: result ? [result] : [] } };
      return {
        crash: readsPods ? findLatestCrash(this.#canary.map((pod) => findCrash(pod))) : undefined,
        ...(hookRun && { hook: { phase: result?.phase }, missing: findMissingSuccess(run as HookRun, sinceMs) }),
      };
    };
    this.current = rollout;
  }

  /** What the leader signals. */
  reportCrash(pod: Pod): void {
    const crash = findCrash(pod);
    if (this.current === undefined || crash === undefined) return;
    this.current.nowMs = this.#nodes.nowMs;
    this.current.crash(crash.message, crash.endedAtMs, this.#revisionOf(pod));
  }

  tick(): void {
    const rollout = this.current;
    if (rollout === undefined) return;
    const { nowMs } = this.#nodes;
    rollout.nowMs = nowMs;
    for (const { hookRun, status } of [rollout.state.hook, rollout.state.background].filter((each) => !!each)) {
      if (hookRun === undefined || status !== 'running') continue;
      const run = this.#runs.get(hookRun) ?? { createdAtMs: nowMs, dueAtMs: nowMs };
      this.#runs.set(hookRun, run);
      if (run.dueAtMs <= nowMs) this.#measure(run);
      if (isTerminal(run.result?.phase)) rollout.finishHook(run.result!.phase, run.result?.message, hookRun);
    }
    rollout.advanceTime(0);
    // The workflow writes them to its history.
    delete rollout.state.notes;
  }

  #measure(run: Measuring): void {
    const { metric, kind, matchSeconds } = this.#draw;
    const { nowMs, samples, watched, mixed } = this.#nodes;
    const { toRevision } = this.current!.state;
    const canary = {
      pods: watched.history.list(toRevision, this.#canary, nowMs),
      awaitedAtMs: run.createdAtMs,
      ...(matchSeconds && { knownSinceMs: watched.sinceMs }),
      ...(kind === 'Deployment' && { pattern: `${toRevision}-[0-9]+` }),
    };
    const live = resolveLiveArguments(metric.provider, WINDOW, canary, nowMs);
    if ('waitsFor' in live) return;
    const [names, fromMs] = [new RegExp(`^(${live.args.get('CanaryPods')})$`), 1000 * Number(live.args.get('From'))];
    const selected = samples.filter(({ pod, atMs }) => names.test(pod) && atMs >= fromMs);
    const version = this.#nodes.versionOf(this.#canary[0]!);
    if (selected.some((sample) => sample.version !== version)) this.onViolation('a check counts another version');
    // Metrics cannot tell the versions of one name apart, and only a fleet waits for a controller that has restarted.
    const sinceMs = Math.max(nowMs - MIN_WINDOW_MS, matchSeconds ? 0 : watched.sinceMs);
    const due = samples.filter((each) => each.version === version && each.atMs > sinceMs && !mixed.has(each.pod));
    if (kind !== 'GameStatefulSet' && due.some((each) => !selected.includes(each)))
      this.onViolation('a check misses a pod');
    if (selected.length === 0 && live.isPartial) return;
    const verdict = selected.some(({ hasErrors }) => hasErrors) ? 'Failed' : 'Successful';
    const [phase, now] = [selected.length === 0 ? ('Inconclusive' as const) : verdict, formatRfc3339(nowMs)] as const;
    run.result = applyMeasurement(metric, run.result, { phase, startedAt: now, finishedAt: now });
    run.dueAtMs = nowMs + resolveMetricRules(metric).intervalMs;
  }
}
