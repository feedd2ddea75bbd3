/**
 * Fake lifecycle hooks and step hooks. Each finishes after a fixed delay with the result that the scenario specifies.
 */

import type { Mark } from '../../../core/pods/marks.ts';
import { buildHookRunForMark } from '../../../core/workload/plan/hooks/hook-runs.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { iso } from '../../support/fixtures/pods.ts';
import type { RolloutScenario } from '../../support/fixtures/rollout.ts';
import { REVISIONS } from '../fixtures.ts';
import type { Scenario } from './types.ts';

const DURATION_MS = 3_000;
const TEMPLATE = 'drain';

export const DRAIN = { hook: { templateName: TEMPLATE } };

export class ScriptedHooks {
  readonly templates: Record<string, HookTemplate> = {
    [TEMPLATE]: { metadata: { name: TEMPLATE }, spec: { metrics: [] } } as unknown as HookTemplate,
  };
  runs: HookRun[] = [];
  readonly #scenario: Scenario;
  /** When each step HookRun was first observed. */
  readonly #stepRuns = new Map<string, number>();

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  /** Creates the HookRun unless it exists. */
  start(pod: Pod, mark: Mark, { workload, nowMs }: { workload: GameWorkload; nowMs: number }): void {
    if (this.runs.some(({ metadata }) => metadata.name === mark.hookRun)) return;
    const built = buildHookRunForMark(pod, mark, {
      workload,
      revisions: REVISIONS,
      template: this.templates[TEMPLATE]!,
    });
    if (built === undefined || 'unresolved' in built) return;
    const { metadata, ...rest } = built.hookRun;
    const createdMetadata = { ...metadata, creationTimestamp: iso(nowMs) };
    this.runs.push({ ...rest, metadata: createdMetadata, status: { phase: 'Running' } });
  }

  terminate(name: string, nowMs: number): void {
    this.runs = this.runs.map((run) =>
      run.metadata.name === name ? { ...run, status: { phase: 'Terminated', finishedAt: iso(nowMs) } } : run,
    );
  }

  /** Finishes the runs that are due. */
  advanceTo(nowMs: number, rollout: RolloutScenario | undefined): void {
    this.runs = this.runs.map((run, index) => this.#finishIfDue(run, index + 1, nowMs));
    const hook = rollout?.state.hook;
    if (hook?.status !== 'running' || hook.hookRun === undefined) return;
    const sinceMs = this.#stepRuns.get(hook.hookRun) ?? nowMs;
    this.#stepRuns.set(hook.hookRun, sinceMs);
    if (sinceMs + DURATION_MS <= nowMs) rollout?.finishHook(this.#scenario.stepHook?.(hook.attempt) ?? 'Successful');
  }

  #finishIfDue(run: HookRun, number: number, nowMs: number): HookRun {
    const { metadata, status } = run;
    const isDue = Date.parse(metadata.creationTimestamp ?? '') + DURATION_MS <= nowMs;
    if (status?.phase !== 'Running' || !isDue) return run;
    const phase = this.#scenario.lifecycleHook?.(number) ?? 'Successful';
    return { ...run, status: { ...status, phase, finishedAt: iso(nowMs) } } as HookRun;
  }
}
