/** One member of a Release, of any kind, as a user edits and sees it. */
import { expect } from 'vitest';
import { readRecord } from '../../../core/deployment/rollout-record.ts';
import { MEMBER_VERSION_ANNOTATION, RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import { API_VERSION, CANARY_ANNOTATION } from '../../../crds/api.ts';
import type { CommandSpec, CommandStatus } from '../../../crds/command.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { ReleaseGate } from '../../../crds/workload-status.ts';
import { COMMAND_TARGETS, collectionPath, pods } from '../../../kubernetes/resource-types.ts';
import { rolloutId, workloadId } from '../../../workflows/ids.ts';
import { isActive, isAvailable } from '../../support/audit/pod-predicates.ts';
import type { MemberWorkload } from '../../support/audit/release-members.ts';
import { eventually } from '../../support/eventually.ts';
import type { ShardNamespace } from './shard-namespace.ts';

export interface ShardOptions {
  /** Defaults to GameDeployment. */
  kind?: MemberWorkload['kind'];
  /** The label `ring`, by which stages select. */
  ring?: string;
  /** Defaults to 1. */
  replicas?: number;
  /** For a game workload. Defaults to `InplaceUpdate`. */
  type?: 'InplaceUpdate' | 'RollingUpdate';
  steps?: object[];
  prewarm?: true;
  progressDeadlineSeconds?: number;
}

interface ShownCondition {
  type: string;
  status: string;
  reason?: string;
  message?: string;
}

export const RELEASE_NAME = 'shards';

export class Shard {
  readonly name: string;
  readonly kind: MemberWorkload['kind'];
  readonly options: ShardOptions;
  readonly #home: ShardNamespace;

  constructor(home: ShardNamespace, name: string, options: ShardOptions) {
    this.#home = home;
    this.name = name;
    this.kind = options.kind ?? 'GameDeployment';
    this.options = options;
  }

  get workloadId(): string {
    return workloadId({ kind: this.kind, namespace: this.#home.name, name: this.name });
  }

  get rolloutId(): string {
    return rolloutId({ kind: this.kind, namespace: this.#home.name, name: this.name });
  }

  get #collection(): string {
    return collectionPath(COMMAND_TARGETS[this.kind], this.#home.name);
  }

  /** Creates it at version 1. */
  async create(): Promise<void> {
    await this.#home.call('POST', this.#collection, buildManifest(this));
  }

  read(): Promise<MemberWorkload> {
    return this.#home.call('GET', `${this.#collection}/${this.name}`);
  }

  async patch(body: object): Promise<void> {
    await this.#home.call('PATCH', `${this.#collection}/${this.name}`, body);
  }

  /** Sets the version and the image together, as one commit would. */
  edit(version: number, tag = version): Promise<void> {
    return this.patch({
      metadata: { annotations: { [MEMBER_VERSION_ANNOTATION]: `${version}` } },
      spec: { template: { spec: { containers: [{ name: 'game', image: `game:${tag}` }] } } },
    });
  }

  /** Also waits for the gate, because a Release admits in name order only among the members that it sees waiting. */
  async editAndWait(version: number, tag = version): Promise<void> {
    await this.edit(version, tag);
    await this.waitForGate('Waiting');
  }

  /** Takes the member through its rollout to this version, up to the wait for its confirmation. */
  async updateUnconfirmed(version: number): Promise<void> {
    await this.editAndWait(version);
    await this.send('admit');
    await this.waitForGate('Updated');
  }

  scale(replicas: number): Promise<void> {
    return this.patch({ spec: { replicas } });
  }

  async pods(): Promise<Pod[]> {
    const path = `${collectionPath(pods, this.#home.name)}?labelSelector=app=${this.name}`;
    return (await this.#home.call<{ items: Pod[] }>('GET', path)).items.filter(isActive);
  }

  async deletePod(): Promise<void> {
    const [pod] = await this.pods();
    await this.#home.call('DELETE', `${collectionPath(pods, this.#home.name)}/${pod?.metadata.name}`);
  }

  /** Waits until all pods are available, and returns their image tags in order, such as `1 1 2`. */
  async waitForPods(count: number): Promise<string> {
    const until = (tags: string[]): boolean => tags.length === count && !tags.join().includes('?');
    const tags = await eventually(`${this.workloadId} has ${count} pods`, () => this.#tags(), { until });
    return tags.join(' ');
  }

  /** Replaces a pod and scales out to three. All pods must have the image `tag`. */
  async growAndReplace(tag: number): Promise<void> {
    await this.deletePod();
    await this.scale(3);
    expect(await this.waitForPods(3), this.workloadId).toBe(`${tag} ${tag} ${tag}`);
  }

  /** Also scales in, to two pods. */
  async churn(tag: number): Promise<void> {
    await this.growAndReplace(tag);
    await this.scale(2);
    expect(await this.waitForPods(2), this.workloadId).toBe(`${tag} ${tag}`);
  }

  /** Waits until the pods are available and have exactly these image tags. */
  async waitForTags(expected: string): Promise<void> {
    const until = (tags: string[]): boolean => tags.join(' ') === expected;
    await eventually(`${this.workloadId} runs ${expected}`, () => this.#tags(), { until });
  }

  async #tags(): Promise<string[]> {
    const tagOf = (pod: Pod): string =>
      `${pod.spec.containers[0]?.image?.replace('game:', '')}${isAvailable(pod, 0, 0) ? '' : '?'}`;
    return (await this.pods()).map(tagOf).sort();
  }

  /** Waits until the status describes the current spec and satisfies `until`. */
  async waitFor(what: string, until: (object: MemberWorkload) => boolean): Promise<MemberWorkload> {
    const probe = async (): Promise<MemberWorkload> => {
      const object = await this.read();
      if (object.status?.observedGeneration === object.metadata.generation && until(object)) return object;
      throw new Error(JSON.stringify(object.status));
    };
    return await eventually(`${this.workloadId} ${what}`, probe);
  }

  waitForGate(gate: ReleaseGate): Promise<MemberWorkload> {
    return this.waitFor(`is ${gate}`, (object) => rolloutOf(object).gate === gate);
  }

  /** Returns the message of the condition. */
  async waitForCondition(type: string, reason: string): Promise<string | undefined> {
    const has = (object: MemberWorkload): boolean => conditionOf(object, type)?.reason === reason;
    return conditionOf(await this.waitFor(`is ${type}: ${reason}`, has), type)?.message;
  }

  /** Waits until no rollout is open and all pods are available. */
  async waitUntilDone(): Promise<void> {
    await this.waitFor('is done', (object) => {
      const { spec, status } = object;
      const isClosed =
        object.kind === 'Deployment'
          ? readRecord(object) === undefined
          : object.status?.currentRevision === object.status?.updateRevision && object.status?.release === undefined;
      const counts = [status?.replicas, status?.updatedReplicas, status?.availableReplicas];
      return isClosed && counts.every((count = 0) => count === spec.replicas);
    });
  }

  /** Sends a Command, by default for the revision of the open rollout, and waits for its outcome. */
  async trySend(verb: CommandSpec['verb'], revision?: string): Promise<CommandStatus> {
    const target = { kind: this.kind, name: this.name };
    return await this.#home.send({ target, verb, revision: revision ?? rolloutOf(await this.read()).revision });
  }

  async send(verb: CommandSpec['verb']): Promise<void> {
    expect(await this.trySend(verb), `${verb} ${this.workloadId}`).toMatchObject({ phase: 'Applied' });
  }
}

export const conditionOf = ({ status }: MemberWorkload, type: string): ShownCondition | undefined =>
  (status?.conditions as ShownCondition[] | undefined)?.find((each) => each.type === type);

export function rolloutOf(object: MemberWorkload): { gate?: ReleaseGate; revision?: string } {
  if (object.kind !== 'Deployment')
    return { gate: object.status?.release?.gate, revision: object.status?.updateRevision };
  const record = readRecord(object);
  return { gate: record?.last?.view.release?.gate, revision: record?.to };
}

function buildManifest({ name, kind, options }: Shard): object {
  const { ring, replicas = 1, type = 'InplaceUpdate', steps, prewarm, progressDeadlineSeconds } = options;
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'game', image: 'game:1' }] } };
  const spec = { replicas, progressDeadlineSeconds, selector: { matchLabels: labels }, template };
  const metadata = (annotations: object): object => ({
    name,
    labels: { [RELEASE_LABEL]: RELEASE_NAME, ring },
    annotations: { [MEMBER_VERSION_ANNOTATION]: '1', ...annotations },
  });
  if (kind === 'Deployment') {
    const annotations = { [CANARY_ANNOTATION]: JSON.stringify({ steps, prewarm }) };
    return {
      apiVersion: 'apps/v1',
      kind,
      metadata: metadata(annotations),
      spec,
    };
  }
  return {
    apiVersion: API_VERSION,
    kind,
    metadata: metadata(prewarm ? { 'imageloader.webhook.bkbcs.tencent.com': 'true' } : {}),
    spec: {
      ...spec,
      ...(kind === 'GameStatefulSet' && { serviceName: name }),
      updateStrategy: { type, canary: steps && { steps } },
    },
  };
}
