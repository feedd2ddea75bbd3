/** Reads and writes the restic pods of one cluster, and their Secrets. Every write is idempotent. */

import { DATA_OF_LABEL } from '../../core/compute-node/disks/discarded-claim.ts';
import { withoutInjected } from '../../core/pods/without-injected.ts';
import { AGENT_ACCOUNT, RESTIC_ACCOUNT, RESTIC_CONTAINER } from '../../core/restic/names.ts';
import type { ResticPod } from '../../core/restic/outcome.ts';
import { type ResticPodInput, renderResticPod, taskIdOf, taskSecretName } from '../../core/restic/pod.ts';
import { REPOSITORY_LABEL, RESTORES_LABEL, secretKeysOf, TASK_FILE } from '../../core/restic/protocol.ts';
import { mayHaveStagedData, stageOf } from '../../core/restic/stage.ts';
import type { ComputeBackupRepository } from '../../crds/compute/compute-backup-repository.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { ensure, remove, whenCached } from '../../kubernetes/idempotent-writes.ts';
import { type ObjectRef, persistentVolumeClaims, pods, secrets } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { discardClaim } from '../compute-node/qemu/discard-claim.ts';
import { prepareNamespace } from '../compute-node/qemu/namespace.ts';
import { withLimitRanges } from '../limit-ranges.ts';
import { StepError } from '../step-runner.ts';
import { readResticReport } from './report.ts';

/** The values are in base64. */
type Credentials = Record<string, string>;

/** `client` is that of the controller's own cluster. @throws StepError that names the field. */
export async function readCredentials(
  client: KubernetesClient,
  { metadata, spec }: ComputeBackupRepository,
): Promise<Credentials> {
  const secret = await findObject(client, secrets, { namespace: metadata.namespace, name: spec.secretName });
  const data = secret?.data ?? {};
  const { required, optional } = secretKeysOf(spec);
  const missing = required.filter((key) => !data[key]);
  if (missing.length > 0) {
    const problem = secret === undefined ? 'does not exist' : `has no value for ${missing.join(', ')}`;
    const message = `spec.secretName of ComputeBackupRepository ${metadata.name}: Secret ${spec.secretName} ${problem}`;
    throw new StepError({ reason: 'SecretNotFound', message });
  }
  return Object.fromEntries([...required, ...optional].flatMap((key) => (data[key] ? [[key, data[key]]] : [])));
}

export const prepareAccount = (client: KubernetesClient, { metadata, spec }: ComputeBackupRepository): Promise<void> =>
  prepareNamespace(client, metadata.namespace ?? '', spec.workloadIdentity ? RESTIC_ACCOUNT : AGENT_ACCOUNT);

export const RESTIC_POD_INDEXES = {
  repository: ({ metadata }: Pod): string[] => [metadata.labels?.[REPOSITORY_LABEL] ?? []].flat(),
};

interface ClusterCache {
  /** With `RESTIC_POD_INDEXES`. */
  pods: StoreReader<Pod>;
  listResticPods(): readonly Pod[];
  describeNode(name: string): { node?: string; isFenced?: boolean };
}

export class ResticPods {
  readonly #client: KubernetesClient;
  readonly #cache: ClusterCache;

  constructor(client: KubernetesClient, cache: ClusterCache) {
    this.#client = client;
    this.#cache = cache;
  }

  observeCached(ref: ObjectRef): ResticPod | undefined {
    return this.describe(this.#cache.pods.get(ref));
  }

  async observe(ref: ObjectRef): Promise<ResticPod | undefined> {
    return this.describe(await findObject(this.#client, pods, ref));
  }

  /** Those of all repositories. */
  listAllCached(): readonly Pod[] {
    return this.#cache.listResticPods();
  }

  /** All pods of a repository, whatever their task. */
  listCached({ namespace, name }: ObjectRef): ResticPod[] {
    const own = this.#cache.pods.in(namespace).byIndex('repository', name);
    return own.flatMap((pod) => this.describe(pod) ?? []);
  }

  async list({ namespace, name }: ObjectRef): Promise<ResticPod[]> {
    const { items } = await this.#client.list(pods, { namespace, labelSelector: `${REPOSITORY_LABEL}=${name}` });
    return items.flatMap((pod) => this.describe(pod) ?? []);
  }

  describe(pod: Pod | undefined): ResticPod | undefined {
    if (pod?.metadata.labels?.[REPOSITORY_LABEL] === undefined) return undefined;
    const { nodeName } = pod.spec;
    const { node = 'Ready', isFenced } = nodeName === undefined ? {} : this.#cache.describeNode(nodeName);
    return {
      pod: withoutInjected(pod, [RESTIC_CONTAINER]),
      report: readResticReport(pod),
      isNodeDown: node !== 'Ready',
      isFenced,
    };
  }

  /**
   * The pod comes first, because it owns its Secret: no copy of the credentials outlives it, whatever becomes of the
   * controller. If the Secret cannot be created, the pod is deleted, so that the next attempt creates both.
   */
  async create(input: ResticPodInput, credentials: Credentials): Promise<void> {
    const { repository, task, name } = input;
    const { namespace = '' } = repository.metadata;
    await prepareAccount(this.#client, repository);
    await withLimitRanges(
      this.#client,
      namespace,
      (limitRanges) => ensure(this.#client, pods, renderResticPod(input, limitRanges)),
      'The restic pod',
    );
    const pod = await this.#client.get(pods, { namespace, name });
    if (taskIdOf(pod) !== task.id)
      throw new StepError({ reason: 'NameTaken', message: `Pod ${name} exists, and does not belong to this task` });
    const { uid = '', labels } = pod.metadata;
    const secret = {
      metadata: {
        namespace,
        name: taskSecretName(task.id),
        labels,
        ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid }],
      },
      immutable: true,
      data: { ...credentials, [TASK_FILE]: Buffer.from(JSON.stringify(task)).toString('base64') },
    };
    try {
      await ensure(this.#client, secrets, secret);
    } catch (error) {
      await this.delete(pod);
      throw error;
    }
    await whenCached(this.#cache.pods, pod);
  }

  /** A stage that the pod has not erased stays for a workflow to erase. A retry always gets a new one. */
  async delete(pod: Pod): Promise<void> {
    const { metadata } = pod;
    const stage = mayHaveStagedData(pod, readResticReport(pod)) ? stageOf(pod) : undefined;
    const claim = stage && (await findObject(this.#client, persistentVolumeClaims, stage));
    if (claim?.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid))
      await discardClaim(this.#client, claim, metadata.labels?.[RESTORES_LABEL] ?? metadata.labels?.[DATA_OF_LABEL]);
    await remove(this.#client, pods, metadata, { uid: metadata.uid });
  }
}
