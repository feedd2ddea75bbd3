/** A workload of any kind with canary steps, as the tests of restores edit and see it. */
import { readRecord } from '../../../core/deployment/rollout-record.ts';
import { isReady } from '../../../core/pods/predicates.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { CANARY_ANNOTATION } from '../../../crds/api.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { apiVersionOf, COMMAND_TARGETS, events, pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import { eventually } from '../../support/eventually.ts';

export type Kind = 'GameDeployment' | 'GameStatefulSet' | 'Deployment';
export const KINDS: Kind[] = ['GameDeployment', 'GameStatefulSet', 'Deployment'];

type Workload = KubernetesObject & { spec?: object; status?: GameWorkloadStatus };

const recordOf = (object: Workload) => readRecord(object as Deployment);

export class Canary {
  readonly name: string;
  readonly kind: Kind;
  readonly target: string;
  readonly rolloutId: string;
  readonly #client: KubernetesClient;
  readonly #type: ResourceType<Workload>;
  readonly #ref: { namespace: string; name: string };
  readonly #steps: object[];

  constructor(client: KubernetesClient, kind: Kind, namespace: string, label: string, steps: object[]) {
    this.name = `${label}-${kind.toLowerCase()}`;
    this.kind = kind;
    this.target = `${kind.toLowerCase()}/${this.name}`;
    this.#client = client;
    this.#type = COMMAND_TARGETS[kind] as ResourceType<Workload>;
    this.#ref = { namespace, name: this.name };
    this.#steps = steps;
    this.rolloutId = rolloutId({ kind, ...this.#ref });
  }

  /** With two pods of `game:1`. */
  async create() {
    const { kind, name } = this;
    const canary = { steps: this.#steps };
    const isPlain = kind === 'Deployment';
    await this.#client.create(this.#type, {
      ...{ apiVersion: apiVersionOf(this.#type), kind },
      metadata: { ...this.#ref, annotations: isPlain ? { [CANARY_ANNOTATION]: JSON.stringify(canary) } : {} },
      spec: {
        ...{ replicas: 2, selector: { matchLabels: { app: name } }, template: this.#template(1) },
        ...(kind === 'GameStatefulSet' && { serviceName: name }),
        ...(!isPlain && { updateStrategy: { type: 'InplaceUpdate', canary } }),
      },
    });
    await this.isDone('1 1');
  }

  setImage = (tag: number) => this.#patch({ template: this.#template(tag) });
  annotate = (annotations: Record<string, string>) => this.#patch({ template: { metadata: { annotations } } });
  scale = (replicas: number) => this.#patch({ replicas });
  deletePod = async () => this.#client.delete(pods, (await this.#listPods())[0]!.metadata);

  /** `expected` has the image tags of the pods in order, such as `1 1 2`. All must be ready. */
  async runs(expected: string) {
    const tagOf = (pod: Pod) => `${pod.spec.containers[0]?.image?.replace('game:', '')}${isReady(pod) ? '' : '?'}`;
    const tags = async () => (await this.#listPods()).map(tagOf).sort().join(' ');
    await eventually(`${this.name} runs ${expected}`, tags, { until: (seen) => seen === expected });
  }

  async isDone(expected: string) {
    await this.runs(expected);
    await this.#waitFor('is done', (object) => {
      const { currentRevision, updateRevision, availableReplicas = 0, replicas = 0 } = object.status ?? {};
      return currentRevision === updateRevision && !recordOf(object) && availableReplicas === replicas;
    });
  }

  has = (reason: string) =>
    this.#waitFor(`is ${reason}`, ({ status }) => status?.conditions?.some((each) => each.reason === reason));

  isAborted = (expected: string) => this.has('RolloutAborted').then(() => this.runs(expected));

  isAtStep = (step: number) =>
    this.#waitFor(`is paused at step ${step}`, (object) => {
      const index = recordOf(object)?.last?.view.stepIndex ?? object.status?.currentStepIndex;
      return index === step && findCondition(object.status?.conditions, 'Paused')?.status === 'True';
    });

  wasRebuilt() {
    const fieldSelector = `involvedObject.name=${this.name},reason=WorkflowRebuilt`;
    const list = () => this.#client.list(events, { namespace: this.#ref.namespace, fieldSelector });
    return eventually(`${this.name} is rebuilt`, async () => (await list()).items[0]);
  }

  #template(tag: number) {
    return { metadata: { labels: { app: this.name } }, spec: { containers: [{ name: 'game', image: `game:${tag}` }] } };
  }

  #patch(spec: object) {
    return this.#client.patch(this.#type, this.#ref, { kind: 'merge', body: { spec } });
  }

  async #listPods() {
    const { items } = await this.#client.list(pods, {
      namespace: this.#ref.namespace,
      labelSelector: `app=${this.name}`,
    });
    return items.filter(({ metadata }) => !metadata.deletionTimestamp);
  }

  #waitFor(what: string, until: (object: Workload) => boolean | undefined) {
    return eventually(`${this.name} ${what}`, () => this.#client.get(this.#type, this.#ref), {
      until: (object) => object.status?.observedGeneration === object.metadata.generation && until(object) === true,
    });
  }
}

/** Collects `<app>=<image>` of every pod that exists from now on, however briefly. */
export function recordImages(client: KubernetesClient, namespace: string, signal: AbortSignal): Set<string> {
  const seen = new Set<string>();
  const follow = async () => {
    for await (const event of client.watch(pods, { namespace, labelSelector: 'app', signal, timeoutSeconds: 3600 }))
      if (event.type !== 'BOOKMARK' && !event.object.metadata.deletionTimestamp)
        seen.add(`${event.object.metadata.labels?.app}=${event.object.spec.containers[0]?.image}`);
  };
  follow().catch((error) => (signal.aborted ? undefined : seen.add(`the watch failed: ${error}`)));
  return seen;
}
