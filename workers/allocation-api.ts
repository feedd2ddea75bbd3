/**
 * Keeps the allocator's APIServices, but only while they can be served: an unavailable one blocks the deletion of every
 * namespace. See docs/adr/0069-allocation-api.md.
 */
import { formatErrorLine } from '../core/errors.ts';
import {
  AGGREGATED_APIS,
  type AggregatedApi,
  ALLOCATION_API_NAME,
  ALLOCATION_API_SECRETS,
  ALLOCATOR_NAME,
  apiServiceNameOf,
} from '../core/installation/allocator.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { type ApiService, apiServices, findFailure, isServedBy } from '../kubernetes/api-services.ts';
import { pause } from '../kubernetes/deadline.ts';
import { isApiError } from '../kubernetes/errors.ts';
import { mergePatch } from '../kubernetes/patches.ts';
import {
  apiVersionOf,
  clusterRoles,
  customResourceDefinitions,
  deployments,
  namespaces,
  type ResourceType,
} from '../kubernetes/resource-types.ts';
import { ObjectStore } from '../kubernetes/store.ts';
import { WatchGroup } from '../kubernetes/watch-group.ts';
import { repeatCertificateCheck } from './certificate-check.ts';
import { AUTHORITY_MS, keepCertificateSecrets } from './certificate-secrets.ts';
import type { FeaturePorts } from './feature.ts';
import type { Shutdown } from './shutdown.ts';

type Ports = Pick<FeaturePorts, 'client' | 'log' | 'nowMs'>;

interface AllocationApiConfig {
  namespace: string;
  /** Of the Service. */
  port: number;
}

/** Kubernetes begins to empty a namespace five seconds after its deletion, which ends this process's permissions. */
const CHECK_MS = 500;
/** Long enough for a restart, during which callers get 503 instead of 404. */
export const UNAVAILABLE_MS = 30_000;
/** Kubernetes retries the deletion of a namespace at least once a minute. */
export const RETRY_MS = 120_000;

/** Every replica of the controller runs this, so that it does not wait for an election. */
export async function startAllocationApi(ports: Ports, config: AllocationApiConfig, shutdown: Shutdown): Promise<void> {
  const { client, log, nowMs } = ports;
  const { namespace } = config;
  const subjects = [{ name: ALLOCATION_API_SECRETS.server, hosts: [`${ALLOCATION_API_NAME}.${namespace}.svc`] }];
  const secrets = { namespace, authority: ALLOCATION_API_SECRETS.authority, subjects, lifetimeMs: AUTHORITY_MS };
  let caBundle: string | undefined;
  const keepSecrets = async (): Promise<string> => {
    caBundle = btoa((await keepCertificateSecrets(client, secrets, nowMs())).certificate);
    return caBundle;
  };
  repeatCertificateCheck(keepSecrets, `failed to renew the certificate of ${ALLOCATION_API_NAME}`, log, shutdown);
  await keepSecrets().catch(() => undefined);

  const keep = async (registration: Registration): Promise<void> => {
    let logged: string | undefined;
    while (await pause(logged === undefined ? CHECK_MS : 5 * CHECK_MS, shutdown.signal)) {
      const problem = await registration.check(caBundle, keepSecrets).then(
        () => undefined,
        // Another replica came first.
        (error: unknown) => (isApiError(error, 'conflict', 'notFound') ? undefined : formatErrorLine(error)),
      );
      if (problem !== undefined && problem !== logged)
        log.error({ problem }, `cannot keep apiservice/${registration.name}`);
      logged = problem;
    }
  };
  for (const api of AGGREGATED_APIS) {
    const registration = new Registration(ports, config, api);
    const checking = keep(registration);
    shutdown.add(() => Promise.all([registration.stop(), checking]));
  }
}

class Registration {
  readonly name: string;
  readonly #api: AggregatedApi;
  readonly #ports: Ports;
  readonly #config: AllocationApiConfig;
  readonly #watches: WatchGroup;
  readonly #stores: Pick<ObjectStore<KubernetesObject>, 'isWatching'>[] = [];
  readonly #read;
  #retryAtMs = 0;
  #hadNewReplica = false;

  constructor(ports: Ports, config: AllocationApiConfig, api: AggregatedApi) {
    this.name = apiServiceNameOf(api);
    this.#api = api;
    this.#ports = ports;
    this.#config = config;
    this.#watches = new WatchGroup(ports.client);
    this.#read = {
      apiService: this.#watch(apiServices, this.name),
      owner: this.#watch(clusterRoles, api.owner),
      definition: this.#watch(customResourceDefinitions, `${api.plural}.${api.group}`),
      namespace: this.#watch(namespaces, config.namespace),
      allocator: this.#watch(deployments, ALLOCATOR_NAME),
    };
  }

  stop = (): Promise<void> => this.#watches.stop();

  /** `caBundle` may be older than the one that another replica has written, so a write reads it again. */
  async check(caBundle: string | undefined, readBundle: () => Promise<string>): Promise<void> {
    if (!this.#stores.every((store) => store.isWatching())) return;
    const [stored, owner] = [this.#read.apiService(), this.#read.owner()];
    if (stored && !isServedBy(stored, this.#config.namespace, ALLOCATION_API_NAME)) return await this.#disown(stored);
    // The API server serves a CRD only once no other APIService has its group.
    if (this.#read.definition()) return stored && (await this.#withdraw(stored, 'a CRD of Agones has its kind'));
    const isLeaving = this.#read.namespace()?.metadata.deletionTimestamp !== undefined;
    const { replicas = 0, updatedReplicas = 0, readyReplicas = 0 } = this.#read.allocator()?.status ?? {};
    const isReady = readyReplicas > 0;
    // When an upgrade turns the API on, the ready replicas lack its port until a new one has started.
    const hasNewReplica = readyReplicas > replicas - updatedReplicas;
    if (hasNewReplica && !this.#hadNewReplica) this.#retryAtMs = 0;
    this.#hadNewReplica = hasNewReplica;
    const failure = stored && findFailure(stored);
    const nowMs = this.#ports.nowMs();
    // If the API server cannot reach a ready allocator, as behind a firewall, registering at once would fail again.
    if (!isReady || (stored && !failure)) this.#retryAtMs = 0;
    else if (failure) this.#retryAtMs = nowMs + RETRY_MS;

    if (stored && isLeaving) return await this.#withdraw(stored, "Holdfast's namespace is being deleted");
    if (stored && failure && nowMs - Date.parse(failure.lastTransitionTime) > UNAVAILABLE_MS)
      return await this.#withdraw(stored, failure.message);
    if (isLeaving || owner === undefined || caBundle === undefined) return;
    const isDue = stored ? stored.spec?.caBundle !== caBundle : isReady && nowMs >= this.#retryAtMs;
    if (isDue) await this.#apply(stored, owner, await readBundle());
  }

  #watch<T extends KubernetesObject>(type: ResourceType<T>, name: string): () => T | undefined {
    const store = new ObjectStore<T>();
    const namespace = type.namespaced ? this.#config.namespace : undefined;
    this.#stores.push(store);
    this.#watches.add(type, store, {
      ...{ namespace, fieldSelector: `metadata.name=${name}` },
      onWatchError: (error) =>
        this.#ports.log.warn({ problem: formatErrorLine(error) }, `cannot watch ${type.plural}/${name}; retrying`),
    });
    return () => store.get({ namespace, name });
  }

  /**
   * RBAC can limit a creation to one name only if it is an apply. Without `force`, that fails if Agones has just created
   * the object. The garbage collector deletes it with the chart's ClusterRole.
   */
  async #apply(stored: ApiService | undefined, owner: KubernetesObject, caBundle: string): Promise<void> {
    const { group, version } = this.#api;
    const { name, uid = '' } = owner.metadata;
    const body = {
      ...{ apiVersion: apiVersionOf(apiServices), kind: apiServices.kind },
      metadata: {
        ...{ name: this.name, resourceVersion: stored?.metadata.resourceVersion },
        labels: { 'app.kubernetes.io/part-of': 'holdfast' },
        ownerReferences: [{ apiVersion: apiVersionOf(clusterRoles), kind: clusterRoles.kind, name, uid }],
      },
      spec: {
        ...{ group, version, caBundle, groupPriorityMinimum: 1000, versionPriority: 15 },
        service: { name: ALLOCATION_API_NAME, ...this.#config },
      },
    };
    await this.#ports.client.patch(
      apiServices,
      { name: this.name },
      { kind: 'apply', body, force: stored !== undefined },
    );
  }

  async #withdraw({ metadata: { name, uid, resourceVersion } }: ApiService, why: string | undefined): Promise<void> {
    await this.#ports.client.delete(apiServices, { name }, { uid, resourceVersion });
    this.#ports.log.warn({ why }, `deleted apiservice/${name}`);
  }

  /** If Agones was applied over Holdfast's object, uninstalling Holdfast must not delete it. */
  async #disown({ metadata }: ApiService): Promise<void> {
    const { ownerReferences: all = [] } = metadata;
    const ownerReferences = all.filter(({ name }) => name !== this.#api.owner);
    if (ownerReferences.length < all.length)
      await this.#ports.client.patch(apiServices, metadata, mergePatch(metadata, { metadata: { ownerReferences } }));
  }
}
