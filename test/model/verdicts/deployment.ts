/** A Deployment, with the product's planner and a ReplicaSet controller. */
import { conditionsOf } from '../../../core/deployment/conditions.ts';
import { applyAllowance, type RolloutRecord, readRecord, withRecord } from '../../../core/deployment/rollout-record.ts';
import { specKeyOf } from '../../../core/deployment/rollout-spec.ts';
import { isReady } from '../../../core/pods/predicates.ts';
import { CANARY_ANNOTATION } from '../../../crds/api.ts';
import type { Canary } from '../../../crds/canary.ts';
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { rolling, SimulatedDeployment } from '../../support/fixtures/deployments.ts';
import { type Draw, imageOf, type Version } from './draw.ts';
import type { Nodes } from './nodes.ts';
import { Rollouts } from './rollouts.ts';

const setOf = ({ metadata }: Pod): string => metadata.labels!.set!;

export class ModelDeployment {
  readonly rollouts: Rollouts;
  readonly #nodes: Nodes;
  readonly #cluster: SimulatedDeployment;
  #serial = 0;

  constructor(draw: Draw, nodes: Nodes) {
    const spec = { replicas: draw.replicas, progressDeadlineSeconds: 40, ...rolling(1, 2) };
    this.#cluster = new SimulatedDeployment(spec, [], draw.canary);
    this.#nodes = nodes;
    this.rollouts = new Rollouts(draw, nodes, setOf);
  }

  apply(version: Version): void {
    const { metadata } = this.#cluster.deployment.spec.template;
    this.#cluster.edit({ template: { metadata, spec: { containers: [{ name: 'game', image: imageOf(version) }] } } });
  }

  scale(replicas: number): void {
    this.#cluster.edit({ replicas });
  }

  editSteps(steps: Canary['steps']): void {
    const annotations = this.#cluster.deployment.metadata.annotations!;
    annotations[CANARY_ANNOTATION] = JSON.stringify({ ...JSON.parse(annotations[CANARY_ANNOTATION]!), steps });
  }

  loseRollout(): void {
    this.rollouts.restore();
  }

  /** A Deployment's own workflow keeps no state. */
  loseWorkflows(): void {
    if (this.rollouts.current && !this.rollouts.current.state.closed) this.loseRollout();
  }

  tick(): void {
    const cluster = this.#cluster;
    cluster.input = { nowMs: this.#nodes.nowMs };
    const { current } = this.rollouts;
    for (const message of current?.sent.splice(0) ?? []) {
      const { toRevision, number } = current!.state;
      this.#store(applyAllowance(readRecord(cluster.deployment), toRevision, { number, ...message }));
    }
    for (const set of cluster.sets) this.#sync(set);
    cluster.run();
    // The fixture reports a smaller ReplicaSet's pods as gone at once.
    for (const set of cluster.sets) this.#sync(set);
    const { action } = cluster.run().plan();
    if (action?.type === 'start-rollout') {
      const { record, spec, skipReason } = action;
      this.rollouts.start({ ...spec, fromRevision: record.from, toRevision: record.to, ...record, skipReason });
    } else if (action?.type === 'send-revise') {
      current!.revise(action.spec);
      this.#store({ ...action.record, spec: specKeyOf(action.spec) });
    } else if (action?.type === 'send-reached') {
      current!.reach(0, action.record.last!.sequence);
      this.#store({ ...action.record, reached: action.record.last!.sequence });
    } else if (action?.type === 'send-deadline-exceeded') current!.exceedDeadline(action.record.last!.sequence);
    else if (action !== undefined) throw new Error(`the model does not expect ${action.type}`);
  }

  #store(record: RolloutRecord | undefined): void {
    const { deployment } = this.#cluster;
    const conditions = withRecord(conditionsOf(deployment), record, this.#nodes.nowMs);
    deployment.status = { ...deployment.status, conditions };
  }

  #sync(set: ReplicaSet): void {
    const own = () => this.#nodes.active.filter((pod) => setOf(pod) === set.metadata.name);
    const unreadyLast = own().sort((left, right) => Number(isReady(right)) - Number(isReady(left)));
    for (const pod of unreadyLast.slice(set.spec.replicas)) this.#nodes.delete(pod);
    while (own().length < set.spec.replicas) {
      const metadata = { name: `${set.metadata.name}-${++this.#serial}`, labels: { set: set.metadata.name } };
      this.#nodes.put({ metadata, spec: set.spec.template.spec });
    }
    const ready = own().filter(isReady).length;
    set.status = { replicas: set.spec.replicas, readyReplicas: ready, availableReplicas: ready };
  }
}
