/** Ends the syncs of Argo CD that a newer commit has superseded. See docs/adr/0043-argo-cd-watcher.md. */
import type { Logger } from '../../activities/ports.ts';
import { type Application, REFRESH_ANNOTATION } from '../../core/argocd/application.ts';
import { chooseIntervention, type SyncIntervention } from '../../core/argocd/superseded-sync.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch, type PatchBody } from '../../kubernetes/patches.ts';
import type { ResourceType } from '../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { WatchGroup } from '../../kubernetes/watch-group.ts';

const applications: ResourceType<Application> = {
  group: 'argoproj.io',
  version: 'v1alpha1',
  plural: 'applications',
  kind: 'Application',
  namespaced: true,
};

const REFRESH_TIMEOUT_MS = 60_000;
const RETRY_MS = 5_000;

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

export class ArgoCdWatcher {
  readonly #client: KubernetesClient;
  readonly #log: Logger;
  readonly #store = new ObjectStore<Application>();
  readonly #watches: WatchGroup;
  readonly #stopped = new AbortController();
  /** The names of the applications that are being handled. */
  readonly #busy = new Set<string>();

  constructor(client: KubernetesClient, log: Logger) {
    this.#client = client;
    this.#log = log;
    this.#watches = new WatchGroup(client);
  }

  start(namespace: string): void {
    this.#store.onChange(({ object }) => {
      const { name } = object.metadata;
      if (this.#busy.has(name) || chooseIntervention(object) === undefined) return;
      this.#busy.add(name);
      void this.#handle({ namespace, name });
    });
    const onWatchError = (error: Error): void =>
      this.#log.warn({ problem: formatErrorLine(error) }, 'cannot watch Applications; retrying');
    this.#watches.add(applications, this.#store, { namespace, onWatchError });
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#watches.stop();
  }

  async #handle(ref: { namespace: string; name: string }): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted && this.#choose(ref) !== undefined) {
      try {
        await this.#intervene(ref);
      } catch (error) {
        if (signal.aborted || isApiError(error, 'conflict')) continue;
        this.#log.warn(
          { application: ref.name, problem: formatErrorLine(error) },
          'cannot end a superseded sync; retrying',
        );
        await pause(RETRY_MS, signal);
      }
    }
    this.#busy.delete(ref.name);
  }

  #choose(ref: { namespace: string; name: string }): SyncIntervention | undefined {
    const application = this.#store.get(ref);
    return application && chooseIntervention(application);
  }

  /**
   * The stored comparison can be older than the sync's last wave, or than the commit that a person has synced. Acting on
   * it would end a sync that no other follows, so Argo CD compares again first.
   */
  async #intervene(ref: { namespace: string; name: string }): Promise<void> {
    const { signal } = this.#stopped;
    const options = { timeoutMs: REFRESH_TIMEOUT_MS, signal };
    const refresh = mergePatch({}, REFRESH);
    const { resourceVersion = '' } = (await this.#client.patch(applications, ref, refresh, { signal })).metadata;
    const isRefreshed = (): boolean =>
      this.#store.hasReached(resourceVersion) && !this.#store.get(ref)?.metadata.annotations?.[REFRESH_ANNOTATION];
    if (!(await this.#store.waitFor(isRefreshed, options))) throw new Error('Argo CD has not refreshed it');
    const application = this.#store.get(ref);
    const intervention = application && chooseIntervention(application);
    if (application === undefined || intervention === undefined) return;
    const patch = mergePatch(application.metadata, PATCHES[intervention]);
    const written = await this.#client.patch(applications, ref, patch, { signal });
    const { revision, revisions } = application.status?.sync ?? {};
    this.#log.info({ application: ref.name, revision: revisions ?? revision }, MESSAGES[intervention]);
    await this.#store.whenReached(written.metadata.resourceVersion ?? '', options);
  }
}
