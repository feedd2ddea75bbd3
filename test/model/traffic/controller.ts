/** Takes the production planner's actions, and runs the production rollout state. It yields after each write. */
import { conditionsOf } from '../../../core/deployment/conditions.ts';
import { hasCanaryAnnotation } from '../../../core/deployment/forms.ts';
import { REVISION_ANNOTATION } from '../../../core/deployment/replica-sets.ts';
import {
  applyAllowance,
  isCompleted,
  type RolloutRecord,
  withRecord,
} from '../../../core/deployment/rollout-record.ts';
import { type RolloutSignal, specKeyOf } from '../../../core/deployment/rollout-spec.ts';
import type { DeploymentAction, TrafficAction } from '../../../core/deployment/types.ts';
import { applyInterrupted } from '../../../core/rollout/events.ts';
import type { DeploymentStatus } from '../../../crds/deployment.ts';
import { RolloutScenario } from '../../support/fixtures/rollout.ts';
import { merge } from '../../support/strategic-merge.ts';
import type { Cluster } from './cluster.ts';

type Writes = Generator<void>;

export class Controller {
  /** The latest rollout workflow. */
  rollout: RolloutScenario | undefined;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The activity `storeAllowance`. Returns false if the workflow has nothing to store. */
  storeAllowance(): boolean {
    const sent = this.rollout?.sent.shift();
    if (this.rollout === undefined || sent === undefined) return false;
    const { toRevision, number } = this.rollout.state;
    const next = applyAllowance(this.#cluster.record, toRevision, { number, ...sent });
    this.#store(isCompleted(next) && !hasCanaryAnnotation(this.#cluster.deployment) ? undefined : next);
    return true;
  }

  *apply(action: DeploymentAction): Writes {
    const cluster = this.#cluster;
    switch (action.type) {
      case 'create':
        return yield cluster.createSet(action.set);
      case 'update':
        for (const { set, annotations = {}, labels = {}, replicas = set.spec.replicas } of action.updates) {
          Object.assign(set, merge(set, { metadata: { annotations, labels } }));
          yield cluster.resize(set, replicas);
        }
        return;
      case 'write-status':
        if (action.revision) cluster.deployment.metadata.annotations![REVISION_ANNOTATION] = action.revision;
        return yield this.#writeStatus(action.status);
      case 'end-rollout':
        this.rollout?.supersede();
        yield;
        return yield this.#writeStatus(action.status);
      case 'set-weights':
      case 'set-selectors':
      case 'disown':
        return yield* this.#writeTraffic(action);
      case 'start-rollout':
        return yield this.#start(action);
      case 'send-reached':
      case 'send-revise':
      case 'send-interrupted':
        return yield* this.#signal(action);
      default:
        throw new Error(`the model does not expect ${action.type}`);
    }
  }

  *#writeTraffic(action: TrafficAction): Writes {
    if (action.type === 'set-selectors') {
      for (const { object, selector } of action.selections) {
        const isUnowned = object.isSelectorUnowned && object.kind === undefined;
        if (isUnowned) object.hasOwnEntry = true;
        yield this.#cluster.setSelector(object, selector);
        if (isUnowned) yield* this.#writeTraffic({ type: 'disown', object });
      }
    } else if (action.type === 'set-weights') {
      for (const { route, changes } of [action, ...action.others]) {
        const rules = structuredClone(route.spec!.rules!);
        for (const { rule, backend, weight } of changes) rules[rule]!.backendRefs![backend]!.weight = weight;
        yield this.#cluster.setRules(route, rules);
      }
    } else {
      delete action.object.hasOwnEntry;
      yield;
    }
  }

  /** Takes over a run that is open for the same revision, as `startRollout` does. */
  #start({ record, spec, skipReason }: Extract<RolloutSignal, { type: 'start-rollout' }>): void {
    const { from: fromRevision, to: toRevision, rolledBack, followsAbort, hasPodsToReturn } = record;
    const state = this.rollout?.state;
    if (state?.toRevision === toRevision && !state.closed) {
      this.rollout?.revise(spec);
      return;
    }
    const start = { fromRevision, toRevision, rolledBack, followsAbort, hasPodsToReturn, skipReason, ...spec };
    const identity = { workload: 'deployment/default/web', number: (state?.number ?? 0) + 1 };
    this.rollout = new RolloutScenario(spec.steps, { ...start, ...identity }, this.#cluster.nowMs);
    this.rollout.staysAvailable = false;
  }

  /** A signal is recorded after it is sent, so a crash repeats it. */
  *#signal(action: RolloutSignal): Writes {
    const rollout = this.rollout!;
    const { record } = action;
    const { number, sequence, view } = record.last!;
    let recorded: Partial<RolloutRecord>;
    if (action.type === 'send-revise') {
      rollout.revise({ safeguards: undefined, ...action.spec });
      recorded = { spec: specKeyOf(action.spec) };
    } else if (action.type === 'send-reached') {
      rollout.reach(0, sequence, number);
      recorded = { reached: sequence };
    } else {
      rollout.state = applyInterrupted(rollout.state, { number, step: view.stepIndex }, rollout.nowMs);
      rollout.advanceTime(0);
      recorded = { traffic: record.traffic && { ...record.traffic, isInterrupted: undefined } };
    }
    yield;
    yield this.#store({ ...record, ...recorded });
  }

  #store(record: RolloutRecord | undefined): void {
    const { deployment, nowMs } = this.#cluster;
    this.#writeStatus({ ...deployment.status, conditions: withRecord(conditionsOf(deployment), record, nowMs) });
  }

  #writeStatus(status: DeploymentStatus): void {
    this.#cluster.deployment.status = JSON.parse(JSON.stringify(status));
  }
}
