/**
 * A failed post-update hook blocks further updates (docs/adr/0016). This file derives the block from model state,
 * independently of the planner. It lasts until the pod passes its hook or, if the pod is gone, until a user command.
 */

import { LIFECYCLE_RUN_TYPES } from '../../core/hooks/new-hook-run.ts';
import { getPostUpdateMark } from '../../core/pods/marks.ts';
import { getReadinessGateState, isActive, revisionOf } from '../../core/pods/predicates.ts';
import { HOOK_RUN_TYPE_LABEL, POD_UID_LABEL, WORKLOAD_REVISION_LABEL } from '../../core/well-known-keys.ts';
import { isUnsafeWhenStale } from '../../core/workload/plan/disruption.ts';
import { getHookCommandTimes } from '../../core/workload/plan/hooks/lifecycle-hooks.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { ModelApi } from './api-server.ts';
import { STABLE_REVISION } from './fixtures.ts';
import { finishedMs, type RandomHooks } from './hook-results.ts';

/** Whether the move starts an update to another revision. Updates already in progress are never blocked. */
export function beginsUpdate(pod: Pod, move: Move): boolean {
  if (!isUnsafeWhenStale(move)) return false;
  switch (move.act) {
    case 'close-gate':
      return true;
    case 'patch-images':
      return revisionOf(pod) !== move.revision && getReadinessGateState(pod) !== 'closed';
    case 'delete':
      // Must match the reason that core/workload/plan/updates.ts gives a recreate.
      return move.reason.startsWith(`${revisionOf(pod)} becomes `);
    default:
      return false;
  }
}

export class PostUpdateBlocks {
  readonly #api: ModelApi;
  readonly #hooks: RandomHooks;
  #target = { revision: STABLE_REVISION, sinceMs: 0 };

  constructor(api: ModelApi, hooks: RandomHooks) {
    this.#api = api;
    this.#hooks = hooks;
  }

  /** Failures from before a change of target no longer block. */
  setTarget(revision: string): void {
    if (revision !== this.#target.revision) this.#target = { revision, sinceMs: this.#api.nowMs };
  }

  /** Finds the first run that blocks updates and had already failed at `untilMs`. */
  findBlockingRun(untilMs: number): HookRun | undefined {
    if (this.#target.revision === STABLE_REVISION) return undefined;
    return this.#hooks.runs.find((run) => this.#isFailure(run) && finishedMs(run) <= untilMs && this.#isBlocking(run));
  }

  /** Only the Failed phase counts. A run that the controller terminated is not a failure. */
  #isFailure({ metadata: { labels = {} }, status }: HookRun): boolean {
    const isOfTarget = labels[WORKLOAD_REVISION_LABEL] === this.#target.revision;
    return labels[HOOK_RUN_TYPE_LABEL] === LIFECYCLE_RUN_TYPES.postinplace && isOfTarget && status?.phase === 'Failed';
  }

  #isBlocking(run: HookRun): boolean {
    const uid = run.metadata.labels?.[POD_UID_LABEL];
    const failedMs = finishedMs(run);
    const commands = getHookCommandTimes(this.#hooks.decisions, this.#hooks.getPodName(uid));
    if (failedMs <= this.#target.sinceMs || failedMs <= commands.skippedAtMs) return false;
    const pod = [...this.#api.pods.values()].find((each) => each.metadata.uid === uid && isActive(each));
    return pod === undefined ? failedMs > commands.retriedAtMs : this.#isHookPending(pod, run.metadata.name);
  }

  /** Whether the pod still has to pass the named run or a retry of it. */
  #isHookPending(pod: Pod, name: string): boolean {
    const mark = getPostUpdateMark(pod);
    const isCurrent = mark?.hookRun === name || mark?.isRetry === true;
    if (!isCurrent || revisionOf(pod) !== this.#target.revision) return false;
    return !this.#hooks.hasPassed(this.#hooks.findRun(pod, mark), pod.metadata.name);
  }
}
