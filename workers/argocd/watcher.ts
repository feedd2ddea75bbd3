/**
 * Ends the syncs of Argo CD that a newer commit has superseded. A sync with later waves or PostSync hooks stays open until its
 * resources are Healthy, and no other sync starts meanwhile. So a revert would wait for the rollout that it should stop.
 *
 * A health check cannot see Git, and calling a paused canary Healthy would run later waves for a version that has not passed.
 * The same goes for a member that waits for its Release. A sync timeout would also end the syncs of good canaries.
 *
 * This is a process of its own, because Argo CD often runs in another cluster, and whoever may patch an Application can deploy
 * anything.
 */
import type { Logger } from '../../activities/ports.ts';
import { type Application, REFRESH_ANNOTATION } from '../../core/argocd/application.ts';
import {
  chooseIntervention,
  deploysLocally,
  listDeploymentsToCheck,
  type SyncIntervention,
} from '../../core/argocd/superseded-sync.ts';
import { hasCanaryAnnotation } from '../../core/deployment/forms.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch, type PatchBody } from '../../kubernetes/patches.ts';
import { deployments, type ResourceType } from '../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { WatchGroup } from '../../kubernetes/watch-group.ts';
import { type Key, startLoop } from '../reconcile-loop.ts';

const applications: ResourceType<Application> = {
  group: 'argoproj.io',
  version: 'v1alpha1',
  plural: 'applications',
  kind: 'Application',
  namespaced: true,
};

const REFRESH_TIMEOUT_MS = 60_000;

const REFRESH: PatchBody = { metadata: { annotations: { [REFRESH_ANNOTATION]: 'normal' } } };
const PATCHES: Record<SyncIntervention, PatchBody> = {
  // As `argocd app terminate-op` does.
  terminate: { status: { operationState: { phase: 'Terminating' } } },
  // Argo CD starts a sync only after a refresh.
  forget: { ...REFRESH, status: { operationState: null } },
};
const MESSAGES: Record<SyncIntervention, string> = {
  terminate: 'terminated a sync that a newer commit supersedes',
  forget: 'removed the record of a superseded sync, which kept the next one from starting',
};

/** For an Application whose sync waits. */
export async function concernsHoldfast(
  client: Pick<KubernetesClient, 'get'>,
  application: Application,
  signal: AbortSignal,
): Promise<boolean> {
  const awaited = listDeploymentsToCheck(application);
  if (awaited.length === 0) return true;
  if (!deploysLocally(application)) return false;
  const found = await Promise.all(awaited.map((ref) => findObject(client, deployments, ref, { signal })));
  return found.some((deployment) => deployment !== undefined && hasCanaryAnnotation(deployment));
}

export class ArgoCdWatcher {
  readonly #client: KubernetesClient;
  readonly #log: Logger;
  readonly #onlyHoldfast: boolean;
  readonly #store = new ObjectStore<Application>();
  readonly #watches: WatchGroup;
  #stopLoop: (() => void) | undefined;

  /** With `onlyHoldfast`, a sync that waits only for ordinary Deployments is left alone. */
  constructor(client: KubernetesClient, log: Logger, onlyHoldfast = false) {
    this.#onlyHoldfast = onlyHoldfast;
    this.#client = client;
    this.#log = log;
    this.#watches = new WatchGroup(client);
  }

  /** Without a namespace, it watches all. */
  start(namespace?: string): void {
    this.#stopLoop = startLoop<Key>({
      log: this.#log,
      failureMessage: 'cannot end a superseded sync; retrying',
      list: () => [],
      watch: ({ add }) => [
        this.#store.onChange(({ object: { metadata } }) => add({ namespace: metadata.namespace, name: metadata.name })),
      ],
      reconcile: (ref, signal) => this.#intervene(ref, signal),
    });
    const onWatchError = (error: Error): void =>
      this.#log.warn({ problem: formatErrorLine(error) }, 'cannot watch Applications; retrying');
    this.#watches.add(applications, this.#store, { namespace, onWatchError });
  }

  async stop(): Promise<void> {
    this.#stopLoop?.();
    await this.#watches.stop();
  }

  async #choose(application: Application, signal: AbortSignal): Promise<SyncIntervention | undefined> {
    const intervention = chooseIntervention(application);
    if (intervention === undefined || !this.#onlyHoldfast) return intervention;
    return (await concernsHoldfast(this.#client, application, signal)) ? intervention : undefined;
  }

  /**
   * The stored comparison can be older than the sync's last wave, or than the commit that a person has synced. Acting on
   * it would end a sync that no other follows, so Argo CD compares again first.
   */
  async #intervene(ref: Key, signal: AbortSignal): Promise<void> {
    const cached = this.#store.get(ref);
    if (cached === undefined || (await this.#choose(cached, signal)) === undefined) return;
    const options = { timeoutMs: REFRESH_TIMEOUT_MS, signal };
    const refresh = mergePatch({}, REFRESH);
    const { resourceVersion = '' } = (await this.#client.patch(applications, ref, refresh, { signal })).metadata;
    const isRefreshed = (): boolean =>
      this.#store.in(ref.namespace).hasReached(resourceVersion) &&
      !this.#store.get(ref)?.metadata.annotations?.[REFRESH_ANNOTATION];
    if (!(await this.#store.waitFor(isRefreshed, options))) throw new Error('Argo CD has not refreshed it');
    const application = this.#store.get(ref);
    const intervention = application && (await this.#choose(application, signal));
    if (application === undefined || intervention === undefined) return;
    const patch = mergePatch(application.metadata, PATCHES[intervention]);
    const written = await this.#client.patch(applications, ref, patch, { signal });
    const { revision, revisions } = application.status?.sync ?? {};
    this.#log.info({ application: ref.name, revision: revisions ?? revision }, MESSAGES[intervention]);
    await this.#store.in(ref.namespace).whenReached(written.metadata.resourceVersion ?? '', options);
  }
}
