/** Test helpers scoped to one namespace: run kubectl and the Temporal CLI, read objects and wait for states. */

import type { RolloutResult } from '../../../core/rollout/types.ts';
import { readResult } from '../../../core/util/run-result.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Condition, KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { isStartedFrom } from '../../support/container-images.ts';
import { eventually } from '../../support/eventually.ts';
import type { ExecResult, GameFixture } from './fixture.ts';

const GROUP = '/apis/tkex.tencent.com/v1alpha1';

export interface EventSummary {
  reason: string;
  type: string;
  note: string;
  regarding: string;
  count: number;
}

/** Methods that take a workload name operate on workloads of kind `W`. */
export class GameNamespace<W extends GameWorkload = GameDeployment> {
  readonly name: string;
  readonly fixture: GameFixture;
  /** Lowercase, as in kubectl arguments and workflow ids. */
  readonly #kind: string;

  constructor(fixture: GameFixture, name: string, kind: W['kind'] = 'GameDeployment') {
    this.fixture = fixture;
    this.name = name;
    this.#kind = kind.toLowerCase();
  }

  /** The same namespace, with methods that operate on GameStatefulSets. */
  get statefulSets(): GameNamespace<GameStatefulSet> {
    return new GameNamespace(this.fixture, this.name, 'GameStatefulSet');
  }

  /** Waits for the default service account, because the API server rejects pods until it exists. */
  async create(): Promise<void> {
    await this.fixture.stack.api('POST', '/api/v1/namespaces', { metadata: { name: this.name } });
    const path = `/api/v1/namespaces/${this.name}/serviceaccounts/default`;
    await this.eventually('it has a service account', async () => (await this.#get(path)).status === 200);
  }

  /** @throws Error with kubectl's output if it fails. */
  async kubectl(...args: string[]): Promise<string> {
    return stdoutOrThrow('kubectl', args, await this.fixture.kubectl(['-n', this.name, ...args]));
  }

  /** Runs a kubectl command that must fail, and returns its stderr. */
  async kubectlExpectingError(...args: string[]): Promise<string> {
    const result = await this.fixture.kubectl(['-n', this.name, ...args]);
    if (result.code === 0) throw new Error(`kubectl ${args.join(' ')} unexpectedly succeeded: ${result.stdout}`);
    return result.stderr;
  }

  async apply(...manifests: object[]): Promise<void> {
    const list = { apiVersion: 'v1', kind: 'List', items: manifests };
    stdoutOrThrow(
      'kubectl',
      ['apply'],
      await this.fixture.kubectl(['-n', this.name, 'apply', '-f', '-'], JSON.stringify(list)),
    );
  }

  /** Applies a merge patch to a workload. */
  async patch(name: string, patch: object): Promise<void> {
    await this.kubectl('patch', this.#kind, name, '--type=merge', '-p', JSON.stringify(patch));
  }

  /** Uses `kubectl patch`, because `kubectl set image` does not support custom resources. */
  async setImage(name: string, image: string): Promise<void> {
    const [container] = (await this.workload(name)).spec.template.spec.containers;
    const containers = [{ ...container, image }];
    await this.patch(name, { spec: { template: { spec: { containers } } } });
  }

  workloadId(name: string): string {
    return `${this.#kind}/${this.name}/${name}`;
  }

  rolloutId(name: string): string {
    return `${this.workloadId(name)}/rollout`;
  }

  /** Runs `temporal workflow signal` in the form that the Paused condition suggests. */
  async signal(id: string, verb: string, message?: object): Promise<void> {
    const input = message === undefined ? [] : ['--input', JSON.stringify(message)];
    const args = ['workflow', 'signal', '-w', id, '--name', verb, ...input];
    stdoutOrThrow('temporal', args, await this.#sendCommand(id, verb, args, message));
  }

  /** Runs `temporal workflow update execute`. The output has the response or the rejection. */
  async update(id: string, verb: string, message?: object): Promise<ExecResult> {
    const input = message === undefined ? [] : ['--input', JSON.stringify(message)];
    return this.#sendCommand(id, verb, ['workflow', 'update', 'execute', '-w', id, '--name', verb, ...input], message);
  }

  #sendCommand(id: string, verb: string, args: readonly string[], message: { pod?: string } = {}): Promise<ExecResult> {
    const [, namespace, name] = id.split('/');
    const command = { workload: `${namespace}/${name}`, verb, pod: message.pod };
    return this.fixture.recordCommand(command, () => this.fixture.temporal(args));
  }

  /** Waits for the latest rollout to finish and returns its result. */
  async rolloutResult(name: string): Promise<RolloutResult> {
    const handle = this.fixture.temporalClient.workflow.getHandle(this.rolloutId(name));
    return eventually(`the rollout of ${name} has finished`, () => readResult<RolloutResult>(handle));
  }

  async historyLength(id: string): Promise<number> {
    return (await this.fixture.temporalClient.workflow.getHandle(id).describe()).historyLength;
  }

  async isRunning(id: string): Promise<boolean> {
    return (await this.fixture.temporalClient.workflow.getHandle(id).describe()).status.name === 'RUNNING';
  }

  async workload(name: string): Promise<W> {
    return this.#read(`${GROUP}/namespaces/${this.name}/${this.#kind}s/${name}`);
  }

  async hookRuns(): Promise<HookRun[]> {
    return (await this.#read<{ items: HookRun[] }>(`${GROUP}/namespaces/${this.name}/hookruns`)).items;
  }

  async revision(name: string): Promise<KubernetesObject> {
    return this.#read(`/apis/apps/v1/namespaces/${this.name}/controllerrevisions/${name}`);
  }

  /** Lists the pods that are neither terminating nor pull pods, sorted by name. */
  async pods(): Promise<Pod[]> {
    const { items } = await this.#read<{ items: Pod[] }>(
      `/api/v1/namespaces/${this.name}/pods?labelSelector=!holdfast.dev/prewarm`,
    );
    const active = items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    return active.sort((a, b) => a.metadata.name.localeCompare(b.metadata.name));
  }

  /** Lists the namespace's events, optionally filtered by reason. */
  async events(reason?: string): Promise<EventSummary[]> {
    const { items } = await this.#read<{ items: RawEvent[] }>(`/apis/events.k8s.io/v1/namespaces/${this.name}/events`);
    return items.map(summarizeEvent).filter((event) => reason === undefined || event.reason === reason);
  }

  /**
   * Waits for an event with this reason. Events are written shortly after the change that they report.
   * @throws Error if the event was recorded more than once.
   */
  async untilEvent(reason: string): Promise<EventSummary> {
    const [event, ...others] = await this.eventually(`a ${reason} event exists`, async () => {
      const events = await this.events(reason);
      return events.length > 0 && events;
    });
    if (event === undefined || others.length > 0 || event.count > 1)
      throw new Error(`${reason} was recorded more than once`);
    return event;
  }

  /** Waits until the workload satisfies `predicate`. */
  async until(description: string, name: string, predicate: (workload: W) => boolean): Promise<W> {
    const result = await eventually<W | StatusSummary>(
      `${this.name}/${name}: ${description}`,
      async () => {
        const workload = await this.workload(name);
        return predicate(workload) ? workload : summarizeStatus(workload);
      },
      { until: (value) => 'spec' in value },
    );
    return result as W;
  }

  /** Waits until the condition has this reason, and returns its message. */
  async untilReason(name: string, type: string, reason: string): Promise<string> {
    const hasReason = (workload: W) => isCurrent(workload) && conditionOf(workload, type)?.reason === reason;
    return conditionOf(await this.until(`${type} is ${reason}`, name, hasReason), type)?.message ?? '';
  }

  /** Waits until the workload is Ready at its current generation. */
  async untilReady(name: string): Promise<W> {
    return this.until('it is Ready', name, (workload) => isCurrent(workload) && isTrue(workload, 'Ready'));
  }

  /** Waits until the namespace has exactly the given number of pods per image, all of them ready. */
  async untilPods(images: Record<string, number>): Promise<Pod[]> {
    const result = await eventually(
      `${this.name}: ready pods are ${JSON.stringify(images)}`,
      async () => {
        const pods = await this.pods();
        const ready = countBy(pods.filter(isServing).map(imageOf));
        const matches = sameCounts(ready, images) && pods.length === Object.values(images).reduce((a, b) => a + b, 0);
        return matches ? pods : { ready, all: countBy(pods.map(imageOf)) };
      },
      { until: Array.isArray },
    );
    return result as Pod[];
  }

  /** Waits until the current workload with this name controls `count` ready pods, and returns them. */
  async untilOwned(name: string, count: number): Promise<Pod[]> {
    const { uid } = (await this.workload(name)).metadata;
    const isOwned = ({ metadata }: Pod) =>
      metadata.ownerReferences?.some((owner) => owner.controller && owner.uid === uid);
    return (await this.eventually(`${count} ready pods are controlled by ${name}`, async () => {
      const owned = (await this.pods()).filter(isOwned);
      return owned.length === count && owned.every(isServing) && owned;
    })) as Pod[];
  }

  async eventually<T>(description: string, probe: () => T | Promise<T>) {
    return eventually(`${this.name}: ${description}`, probe);
  }

  #get(path: string) {
    return this.fixture.stack.api('GET', path);
  }

  async #read<T>(path: string): Promise<T> {
    const { status, body } = await this.#get(path);
    if (status !== 200) throw new Error(`GET ${path}: ${status} ${JSON.stringify(body).slice(0, 300)}`);
    return body as T;
  }
}

export const conditionOf = ({ status }: GameWorkload, type: string): Condition | undefined =>
  status?.conditions?.find((condition) => condition.type === type);

export const isTrue = (workload: GameWorkload, type: string): boolean => conditionOf(workload, type)?.status === 'True';

/** True if the status reflects the current generation. */
export const isCurrent = ({ metadata, status }: GameWorkload): boolean =>
  status?.observedGeneration === metadata.generation;

export const imageOf = ({ spec }: Pod): string => spec.containers[0]?.image ?? '';

export const uidsOf = (pods: Pod[]): string[] => pods.map(({ metadata }) => metadata.uid ?? '').sort();

export const restartsOf = ({ status }: Pod): number => status?.containerStatuses?.[0]?.restartCount ?? 0;

/** Two results are equal if no pod was replaced or restarted in between. */
export const uidsAndRestartsOf = (pods: Pod[]): string[] =>
  pods.map((pod) => `${pod.metadata.uid} ${restartsOf(pod)}`).sort();

const isPodReady = ({ status }: Pod): boolean =>
  status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';

/**
 * True if the pod is ready and runs the images in its spec. After an image patch, Ready still refers to the old
 * containers until the kubelet observes the change.
 */
const isServing = (pod: Pod): boolean => isPodReady(pod) && pod.spec.containers.every((each) => runsImage(pod, each));

const runsImage = ({ status }: Pod, { name, image }: Pod['spec']['containers'][number]): boolean =>
  isStartedFrom(
    status?.containerStatuses?.find((container) => container.name === name),
    image,
  );

/** Printed when a wait times out. */
interface StatusSummary {
  status: unknown;
}

const summarizeStatus = ({ status = {}, metadata }: GameWorkload): StatusSummary => ({
  status: { ...status, generation: metadata.generation, conditions: status.conditions?.map(formatCondition) },
});

const formatCondition = ({ type, status, reason, message = '' }: Condition): string =>
  `${type}=${status}/${reason}: ${message.slice(0, 160)}`;

interface RawEvent {
  reason: string;
  type: string;
  note?: string;
  regarding?: { kind?: string; name?: string };
  series?: { count: number };
}

const summarizeEvent = ({ reason, type, note = '', regarding, series }: RawEvent): EventSummary => ({
  ...{ reason, type, note, count: series?.count ?? 1 },
  regarding: `${regarding?.kind}/${regarding?.name}`,
});

function countBy(values: string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const value of values) counts[value] = (counts[value] ?? 0) + 1;
  return counts;
}

const sameCounts = (left: Record<string, number>, right: Record<string, number>): boolean =>
  [...new Set([...Object.keys(left), ...Object.keys(right)])].every((key) => (left[key] ?? 0) === (right[key] ?? 0));

function stdoutOrThrow(program: string, args: readonly string[], { code, stdout, stderr }: ExecResult): string {
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} exited with ${code}: ${stdout}${stderr}`);
  return stdout;
}
