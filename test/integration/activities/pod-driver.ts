/**
 * Calls the observe and move activities the way the workload workflow does, but without Temporal. They make the same
 * reads and writes as in production, against a real API server with kwok as the kubelet.
 */

import { runMoves } from '../../../activities/pods/moves.ts';
import type { MoveRequest, MoveResult } from '../../../activities/pods/types.ts';
import { observe } from '../../../activities/workload/observe.ts';
import type { PlanContext, WorkloadObservation } from '../../../activities/workload/types.ts';
import type { Allowance } from '../../../core/rollout/types.ts';
import type { Move } from '../../../core/workload/plan/types.ts';
import { newWorkloadState } from '../../../core/workload/state.ts';
import { raiseFence, recordIssuedNames, recordWaveResults } from '../../../core/workload/state-updates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { gameDeployments, pods } from '../../../kubernetes/resource-types.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { anAttempt } from '../../support/fixtures/pod-activities.ts';
import { recordRevision } from '../../support/fixtures/record-revision.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';
import type { TestController } from './test-controller.ts';

const MAX_WAVES = 100;

export const startClusterWithNodes = (): Promise<Devstack> =>
  startTestCluster(['kube-controller-manager', 'kube-scheduler', 'kwok']);

/** Reconciles one workload and holds the state that its workflow would hold. */
export class PodDriver {
  readonly state = newWorkloadState();
  readonly #controller: TestController;
  readonly #name: string;
  allowance: Allowance | null = null;

  constructor(controller: TestController, name: string) {
    this.#controller = controller;
    this.#name = name;
  }

  /** Patches the spec and raises the fence, so that the next observation includes the change. */
  async edit(spec: object): Promise<void> {
    const { namespace, name } = this.#key;
    const edited = await this.#controller.client.patch(gameDeployments, { namespace, name }, mergePatch({}, { spec }));
    raiseFence(this.state, { [gameDeployments.plural]: edited.metadata.resourceVersion! });
  }

  /**
   * Observes the workload. If the template changed, first records its revision and allows updates up to the spec's
   * partition.
   */
  async observe(): Promise<WorkloadObservation> {
    const { state } = this;
    for (;;) {
      const observation = await observe(this.#controller.ports, this.#observeRequest(), anAttempt());
      const { uid, unresolved, issued } = observation;
      if (state.uid !== '' && uid !== state.uid) return observation;
      Object.assign(state, { uid, unresolved, issued, needsConsistentRead: false });
      if (observation.gone || observation.deleting) return observation;
      if (observation.updateRevision === null) await this.#recordRevision();
      else if (!this.#updateAllowance(observation, observation.updateRevision)) return observation;
    }
  }

  /** Runs waves until the allowance is reached. @throws Error after MAX_WAVES. */
  async settle(): Promise<WorkloadObservation> {
    let observation: WorkloadObservation | undefined;
    for (let wave = 0; wave < MAX_WAVES; wave += 1) {
      observation = await this.observe();
      const isDone = observation.reached && observation.moves.length === 0 && !observation.inTransition;
      if (isDone || observation.gone) return observation;
      if (observation.moves.length > 0) await this.move(observation);
    }
    throw new Error(
      `${this.#name} did not settle in ${MAX_WAVES} waves; last observation: ${JSON.stringify(observation)}`,
    );
  }

  async move(
    { moves, asOfMs }: Pick<WorkloadObservation, 'moves' | 'asOfMs'>,
    attempt = anAttempt(),
  ): Promise<MoveResult> {
    const { state } = this;
    recordIssuedNames(state, moves);
    const result = await runMoves(this.#controller.ports, this.moveRequest(moves, asOfMs), attempt);
    recordWaveResults(state, moves, [result]);
    return result;
  }

  moveRequest(items: Move[], asOfMs: number): MoveRequest {
    const { uid, fence, updateRevision, stableRevision } = this.state;
    return { key: this.#key, uid, context: this.#context(), fence, updateRevision, stableRevision, items, asOfMs };
  }

  async pods(): Promise<Pod[]> {
    const { items } = await this.#controller.client.list(pods, {
      namespace: NAMESPACE,
      labelSelector: `app=${this.#name}`,
    });
    return items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  }

  async #recordRevision(): Promise<void> {
    const request = { key: this.#key, uid: this.state.uid, fence: this.state.fence };
    const ports = { ...this.#controller.ports, recorder: { record: () => undefined } };
    raiseFence(this.state, (await recordRevision(ports, request, anAttempt())).written);
  }

  /** Returns true if the allowance changed, which makes the observation stale. */
  #updateAllowance({ generation, triggers, firstCreation }: WorkloadObservation, revision: string): boolean {
    const { state } = this;
    Object.assign(state, { handled: { generation, triggers }, updateRevision: revision });
    if (state.stableRevision === '' || firstCreation) state.stableRevision = revision;
    const isNew = this.allowance?.revision !== revision;
    this.allowance = { revision, partition: 'spec', paused: false };
    return isNew;
  }

  get #key() {
    return { kind: 'GameDeployment', namespace: NAMESPACE, name: this.#name } as const;
  }

  #context(): PlanContext {
    const { stableRevision, unresolved, issued, backOff, hookCommands } = this.state;
    const stable = stableRevision === '' ? {} : { stableRevision };
    return { ...stable, allowance: this.allowance, unresolved, issued, backOff, gates: hookCommands };
  }

  #observeRequest() {
    const { uid, fence, needsConsistentRead: quorum, handled } = this.state;
    const known = uid === '' ? {} : { uid };
    const lastSignaled = { toldReached: false, toldBlocked: '' };
    return { key: this.#key, ...known, context: this.#context(), fence, quorum, handled, ...lastSignaled };
  }
}
