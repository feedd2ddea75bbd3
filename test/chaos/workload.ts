/**
 * Creates and changes a workload of either kind as a user would. Checks read the object, its pods and the rollout
 * result, and never call the controller.
 */

import type { RolloutResult } from '../../core/rollout/types.ts';
import { readResult } from '../../core/util/run-result.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import { API_VERSION } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { rolloutId, workloadId } from '../../workflows/ids.ts';
import { eventually } from '../support/eventually.ts';
import type { ChaosFixture } from './fixture.ts';
import {
  buildHookTemplates,
  buildWorkloadManifest,
  FIRST_PARTITION,
  NAME,
  REPLICAS,
  type WorkloadVariant,
} from './manifests.ts';

const GROUP = `/apis/${API_VERSION}`;

export class ChaosWorkload {
  readonly namespace: string;
  replicas: number;
  readonly #fixture: ChaosFixture;
  readonly #variant: WorkloadVariant;
  /** No pod beyond the first partition may be updated before this time. */
  #resumedAtMs = Number.POSITIVE_INFINITY;

  constructor(fixture: ChaosFixture, namespace: string, variant: WorkloadVariant) {
    this.#fixture = fixture;
    this.namespace = namespace;
    this.replicas = variant.replicas ?? REPLICAS;
    this.#variant = variant;
    if (variant.strategy?.canary === undefined)
      fixture.overridePartition(`${namespace}/${NAME}`, (atMs) =>
        atMs < this.#resumedAtMs ? FIRST_PARTITION : undefined,
      );
  }

  get workloadId(): string {
    return workloadId(this.#key);
  }

  get rolloutId(): string {
    return rolloutId(this.#key);
  }

  get #key() {
    const { kind = 'GameDeployment' } = this.#variant;
    return { kind, namespace: this.namespace, name: NAME };
  }

  get #path(): string {
    return `${this.#collection}/${NAME}`;
  }

  get #collection(): string {
    return `${GROUP}/namespaces/${this.namespace}/${this.#key.kind.toLowerCase()}s`;
  }

  async create(): Promise<void> {
    const { namespace } = this;
    const { origin } = this.#fixture.target;
    await this.#call('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
    for (const template of buildHookTemplates(namespace, origin, this.#variant))
      await this.#call('POST', `${GROUP}/namespaces/${namespace}/hooktemplates`, template);
    await this.#call('POST', this.#collection, buildWorkloadManifest(namespace, this.#variant));
  }

  /** Changes the image, like `kubectl set image`. */
  async setImage(tag: number | string): Promise<void> {
    const image = [{ op: 'replace', path: '/spec/template/spec/containers/0/image', value: `game:${tag}` }];
    await this.#call('PATCH', this.#path, image, 'application/json-patch+json');
  }

  async scale(replicas: number): Promise<void> {
    this.replicas = replicas;
    await this.#call('PATCH', this.#path, { spec: { replicas } });
  }

  /** Ends a pause the way scripts written for the BCS operators do: `kubectl patch … paused: false`. */
  async unpause(): Promise<void> {
    this.#resumedAtMs = Math.min(this.#resumedAtMs, Date.now());
    await this.#call('PATCH', this.#path, { spec: { updateStrategy: { paused: false } } });
  }

  async pause(): Promise<void> {
    await this.#call('PATCH', this.#path, { spec: { updateStrategy: { paused: true } } });
  }

  /** Uses the Eviction API, like `kubectl drain`. */
  async evict({ metadata: { name, namespace } }: Pod): Promise<void> {
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
    await this.#call('POST', `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction);
  }

  /** Sends the resume signal with the `temporal` CLI, optionally for a specific step. */
  async resume(step?: number): Promise<void> {
    this.#resumedAtMs = Math.min(this.#resumedAtMs, Date.now());
    const input = JSON.stringify({ step, by: 'chaos' });
    await this.#fixture.temporal('workflow', 'signal', '-w', this.rolloutId, '--name', 'resume', '--input', input);
  }

  /** Sends resume as a Temporal update. @throws Error if it is rejected. */
  async resumeByUpdate(step?: number): Promise<void> {
    const input = JSON.stringify({ step, by: 'chaos' });
    await this.#fixture.temporal(
      ...['workflow', 'update', 'execute', '-w', this.rolloutId, '--name', 'resume', '--input', input],
    );
  }

  /** Deletes the workload and its pods. Waits for the workflow to end, so the next controller need not replay it. */
  async delete(): Promise<void> {
    await this.#call('DELETE', this.#path);
    const handle = this.#fixture.client.workflow.getHandle(this.workloadId);
    await eventually(`the workflow of ${this.namespace} has ended`, () => getResultIfClosed(handle).then(() => true));
    await this.#call('DELETE', `/api/v1/namespaces/${this.namespace}/pods`);
  }

  async read(): Promise<GameWorkload> {
    return (await this.#call('GET', this.#path)) as GameWorkload;
  }

  async pods(): Promise<Pod[]> {
    const body = await this.#call('GET', `/api/v1/namespaces/${this.namespace}/pods`);
    return (body as { items: Pod[] }).items;
  }

  async readyPods(): Promise<Pod[]> {
    return (await this.pods()).filter(isReady);
  }

  async hookRuns(): Promise<HookRun[]> {
    const body = await this.#call('GET', `${GROUP}/namespaces/${this.namespace}/hookruns`);
    return (body as { items: HookRun[] }).items;
  }

  /** Waits until exactly `replicas` pods exist, all ready and with this image. */
  async waitForPods(tag: number | string): Promise<void> {
    const probe = async () => {
      const pods = await this.pods();
      if (pods.length === this.replicas && pods.every((pod) => isReadyAt(pod, `game:${tag}`))) return pods;
      throw new Error(pods.map(describePod).join('; '));
    };
    await eventually(`${this.namespace} is ready with game:${tag}`, probe);
  }

  /** Like `waitForPods`, but also waits for the status to settle. */
  async waitUntilSettled(tag: number | string = 1): Promise<Pod[]> {
    await this.waitForPods(tag);
    await this.waitFor('is settled', ({ status }) => isSettled(status, this.replicas));
    return await this.pods();
  }

  waitFor(what: string, until: (workload: GameWorkload) => boolean): Promise<GameWorkload> {
    const probe = async () => {
      const workload = await this.read();
      return until(workload) ? workload : Promise.reject(new Error(JSON.stringify(workload.status)));
    };
    return eventually(`${this.namespace} ${what}`, probe) as Promise<GameWorkload>;
  }

  waitForPause(step: number): Promise<GameWorkload> {
    return this.waitFor(`is paused at step ${step}`, ({ status }) => {
      const isPaused = status?.pauseConditions?.some(({ reason }) => reason === 'PausedByCanaryPauseStep');
      return isPaused === true && status?.currentStepIndex === step;
    });
  }

  /** Waits for the result of the latest rollout. Tests with many kills need a longer timeout. */
  async result(): Promise<RolloutResult> {
    const handle = this.#fixture.client.workflow.getHandle(this.rolloutId);
    try {
      const result = await eventually(`the rollout of ${this.namespace} has ended`, () => getResultIfClosed(handle));
      return result as RolloutResult;
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${await this.#describe()}`, { cause: error });
    }
  }

  /** Shows what a rollout waits for. A part that cannot be read shows its error instead. */
  async #describe(): Promise<string> {
    const parts = await Promise.allSettled([
      this.read().then(({ status }) => `status: ${JSON.stringify(status)}`),
      this.pods().then((pods) => `pods: ${pods.map(describePod).join('; ')}`),
      this.#describeWorkflow(this.rolloutId),
      this.#describeWorkflow(this.workloadId),
    ]);
    return parts.map((part) => (part.status === 'fulfilled' ? part.value : String(part.reason))).join('\n');
  }

  async #describeWorkflow(id: string): Promise<string> {
    const { status, startTime, historyLength, raw } = await this.#fixture.client.workflow.getHandle(id).describe();
    const activities = raw.pendingActivities?.map(({ activityType, state, attempt, lastFailure }) => ({
      name: activityType?.name,
      state,
      attempt,
      lastFailure: lastFailure?.message,
    }));
    const run = { status: status.name, startTime, historyLength, task: raw.pendingWorkflowTask, activities };
    return `${id}: ${JSON.stringify(run)}`;
  }

  async #call(
    method: 'GET' | 'POST' | 'PATCH' | 'DELETE',
    path: string,
    body?: object,
    contentType?: string,
  ): Promise<unknown> {
    const response = await this.#fixture.stack.api(method, path, body, contentType);
    if (response.status >= 300)
      throw new Error(`${method} ${path}: ${response.status} ${JSON.stringify(response.body)}`);
    return response.body;
  }
}

interface ResultHandle {
  describe(): Promise<{ status: { name: string } }>;
  result(): Promise<unknown>;
}

/** Throws while the workflow is running, because a long poll for the result can hang if the server restarts. */
async function getResultIfClosed(handle: ResultHandle): Promise<unknown> {
  const { status } = await handle.describe();
  if (status.name === 'RUNNING') throw new Error('the workflow is still running');
  return await readResult(handle);
}

const containerOf = (pod: Pod) => pod.status?.containerStatuses?.[0];

export const restartsOf = (pods: readonly Pod[]): number[] => pods.map((pod) => containerOf(pod)?.restartCount ?? -1);

export const revisionsOf = (pods: readonly Pod[]): string[] => [
  ...new Set(pods.map(({ metadata }) => metadata.labels?.[REVISION_LABEL] ?? '')),
];

const describePod = ({ metadata, spec, status }: Pod): string => {
  const conditions = status?.conditions?.map(({ type, status: value, reason }) => `${type}=${value}/${reason}`);
  return `${metadata.name} ${metadata.deletionTimestamp ?? ''} ${spec.containers[0]?.image} ${status?.phase} ${conditions}`;
};

const isReady = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp === undefined &&
  status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') === true;

const isReadyAt = (pod: Pod, image: string): boolean => isReady(pod) && pod.spec.containers[0]?.image === image;

const isSettled = (status: GameWorkload['status'], replicas: number): boolean =>
  status?.moving === false && status.availableReplicas === replicas && status.currentRevision === status.updateRevision;
