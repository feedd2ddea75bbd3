/** The product's rollouts and HookRuns, without Temporal. Its own arguments select the samples of each measurement. */
import { findMissingSuccess } from '../../../core/hooks/latest-measurements.ts';
import { resolveLiveArguments } from '../../../core/hooks/live-arguments.ts';
import { resolveMetricRules } from '../../../core/hooks/metric-defaults.ts';
import { applyMeasurement } from '../../../core/hooks/metric-result.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { findCrash, findLatestCrash } from '../../../core/pods/crash.ts';
import { applySupersede } from '../../../core/rollout/events.ts';
import type { RolloutStart } from '../../../core/rollout/state.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import type { HookRun, MetricResult } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { RolloutScenario } from '../../support/fixtures/rollout.ts';
import type { Draw } from './draw.ts';
import type { Nodes } from './nodes.ts';

const WINDOW = new Map(Object.entries({ MinWindow: '3s', MaxWindow: '8s' }));

interface Measuring {
  createdAtMs: number;
  dueAtMs: number;
  result?: MetricResult;
}

export class Rollouts {
  current: RolloutScenario | undefined;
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

  start({
    steps,
    ...start
  }: Partial<RolloutStart> & Pick<RolloutStart, 'steps' | 'fromRevision' | 'toRevision'>): void {
    const { nowMs } = this.#nodes;
    const number = (this.current?.state.number ?? 0) + 1;
    const by = {
      number,
      revision: start.toRevision,
      rolledBack: !!start.rolledBack,
      stableRevision: start.fromRevision,
    };
    if (this.current) this.current.state = applySupersede(this.current.state, by, nowMs);
    this.#runs.clear();
    const workload = `${this.#draw.kind.toLowerCase()}/default/lobby`;
    const rollout = new RolloutScenario(steps, { ...start, workload, number }, nowMs);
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
    const { metric } = this.#draw;
    const { nowMs, samples } = this.#nodes;
    const pods = this.#nodes.history.list(this.current!.state.toRevision, this.#canary, nowMs);
    const live = resolveLiveArguments(metric.provider, WINDOW, { pods, awaitedAtMs: run.createdAtMs }, nowMs);
    if ('waitsFor' in live) return;
    const [names, fromMs] = [live.args.get('CanaryPods')!.split('|'), 1000 * Number(live.args.get('From'))];
    const selected = samples.filter(({ pod, atMs }) => names.includes(pod) && atMs >= fromMs);
    if (selected.length === 0 && live.isPartial) return;
    const verdict = selected.some(({ hasErrors }) => hasErrors) ? 'Failed' : 'Successful';
    const [phase, now] = [selected.length === 0 ? ('Inconclusive' as const) : verdict, formatRfc3339(nowMs)] as const;
    run.result = applyMeasurement(metric, run.result, { phase, startedAt: now, finishedAt: now });
    run.dueAtMs = nowMs + resolveMetricRules(metric).intervalMs;
  }
}
