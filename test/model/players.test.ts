/** Players come and go during the random runs. At the end one of them stays, and must hold up no other server. */
import { expect, it } from 'vitest';
import { inPlaceStageOf, isPatchPending } from '../../core/pods/in-place/state.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { hasStarted, isActive, isReady, revisionOf } from '../../core/pods/predicates.ts';
import { POD_UID_LABEL } from '../../core/well-known-keys.ts';
import { PLAYERS_LABEL } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { PLAYERS } from '../support/fixtures/game-pods.ts';
import { seeds } from '../support/tier.ts';
import { ModelDeployment } from './deployment-desired-state.ts';
import type { ModelEnvironment, ModelWorkload } from './desired-state.ts';
import { LAST_REVISION } from './fixtures.ts';
import { RandomHooks } from './hook-results.ts';
import { DEPLOYMENT, STATEFUL_SET } from './kinds.ts';
import { findFailingRolloutSeeds } from './run-seeds.ts';
import { ModelStatefulSet } from './stateful-set-desired-state.ts';
import { StatefulSetChecker } from './stateful-set-invariants.ts';

const podUidOf = ({ metadata }: HookRun) => metadata.labels?.[POD_UID_LABEL];

/** A run does not end by itself while its server has players. */
class Visitors extends RandomHooks {
  readonly #occupied = new Set<string | undefined>();
  readonly #env: ModelEnvironment;
  #isClosing = false;

  constructor(env: ModelEnvironment) {
    super(env.random);
    this.#env = env;
  }

  override advanceTo(nowMs: number): void {
    const waiting = this.runs.filter((run) => this.#occupied.has(podUidOf(run)) && !run.spec.terminate);
    this.remove(waiting);
    super.advanceTo(nowMs);
    this.runs = [...this.runs, ...waiting];
  }

  override retry(nowMs: number): void {
    this.#isClosing = true;
    super.retry(nowMs);
  }

  step({ spec }: ModelWorkload): void {
    const { api, random } = this.#env;
    const pods = [...api.pods.values()].filter(isActive);
    if (this.#isClosing) this.#close(pods, spec.updateStrategy?.type === 'OnDelete');
    for (const pod of pods.filter((each) => hasStarted(each) && !isPatchPending(each, api.nowMs))) {
      const { uid, name, labels } = pod.metadata;
      if (!this.#isClosing && random.chance(0.05) && !this.#occupied.delete(uid)) this.#occupied.add(uid);
      const state = this.#occupied.has(uid) ? 'occupied' : 'empty';
      // The last check fails.
      if (state === 'occupied' && inPlaceStageOf(pod, api.nowMs).stage === 'grace' && !isReady(pod))
        this.remove(this.runs.filter((run) => podUidOf(run) === uid && run.status?.phase === 'Successful'));
      if (state !== playerStateOf(pod))
        api.put(name, { ...pod, metadata: { ...pod.metadata, labels: { ...labels, [PLAYERS_LABEL]: state } } });
    }
  }

  /** A pod that awaits its post-update hook holds a slot of the budget, so the last player stays only without that hook. */
  #close(pods: Pod[], isOnDelete: boolean): void {
    const old = pods.filter((pod) => revisionOf(pod) !== LAST_REVISION);
    const last = old.find((pod) => this.#occupied.has(pod.metadata.uid) && isReady(pod));
    this.#occupied.clear();
    if (last && old.length > 1 && !isOnDelete && !this.strategies.postInplaceUpdateStrategy)
      this.#occupied.add(last.metadata.uid);
  }
}

it.each([
  ['GameDeployment', DEPLOYMENT, ModelDeployment],
  ['GameStatefulSet', STATEFUL_SET, ModelStatefulSet],
] as const)('a %s keeps its budget, and one occupied server holds up no other', (_, kind, Workload) => {
  const createWorkload = (env: ModelEnvironment) => {
    const visitors = new Visitors(env);
    const workload = new Workload(env, visitors);
    if (env.checker instanceof StatefulSetChecker) env.checker.isHighestFirst = false;
    workload.spec.players = PLAYERS;
    workload.stepOthers = () => visitors.step(workload);
    return workload;
  };
  expect(findFailingRolloutSeeds(seeds(300), { ...kind, createWorkload })).toEqual([]);
});
