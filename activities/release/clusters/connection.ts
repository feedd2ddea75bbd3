/** Watches one namespace that has members, tells whether its caches can be trusted, and creates Commands in it. */

import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import type { ClusterState, MemberCommand, MemberObjects, NamespaceSurvey } from '../../../core/release/types.ts';
import { releaseOf } from '../../../core/release-label.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import { COMMAND, HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import type { Command } from '../../../crds/command.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { pause, untilAborted } from '../../../kubernetes/deadline.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import {
  commands,
  cronJobs,
  daemonSets,
  deployments,
  jobs,
  type ResourceType,
  releases,
  replicaSets,
  statefulSets,
} from '../../../kubernetes/resource-types.ts';
import { reviewSelf } from '../../../kubernetes/self-review.ts';
import { StaleTimer, type Watch, WatchGroup } from '../../../kubernetes/watch-group.ts';
import type { Logger } from '../../ports.ts';
import { MemberCache } from './cache.ts';
import { describeSendError, findRefusal, UNREACHABLE } from './problems.ts';
import { createWorkloadStore, surveyNamespace } from './survey.ts';
import type { MemberCluster } from './types.ts';

interface ConnectionOptions {
  client: KubernetesClient;
  /** The URL from a kubeconfig. Undefined for the controller's own cluster. */
  server?: string;
  namespace: string;
  onChange(): void;
  log: Logger;
}

export const UNREACHABLE_AFTER_MS = 10_000;
/** The server ends every watch after some minutes. Resuming it must not change the status of a Release. */
const RESUME_GRACE_MS = 2_000;
const CHECK_INTERVAL_MS = 250;
const CONNECTING_CHECK_INTERVAL_MS = 50;
const CACHE_TIMEOUT_MS = 10_000;
const REQUIRED_TYPES: readonly ResourceType[] = [deployments, replicaSets, commands];
/** A role need not allow the optional watches, and then refuses them for good. */
const OPTIONAL_BACKOFF = { firstMs: 1_000, maxMs: 60_000 };

export class NamespaceConnection implements MemberCluster {
  readonly #options: ConnectionOptions;
  readonly #cache: MemberCache;
  readonly #watches: Watch[];
  /** These only serve to find misconfigured workloads, so the cluster is usable without them. */
  readonly #otherKinds: Watch[];
  readonly #remoteReleases: Watch | undefined;
  readonly #stopped = new AbortController();
  readonly #running: Promise<void>;
  readonly #staleTimer = new StaleTimer();
  #user: Promise<string> | undefined;

  constructor(options: ConnectionOptions) {
    this.#options = options;
    this.#cache = new MemberCache(options.namespace, options.onChange);
    const { client, namespace } = options;
    const labeled = { namespace, labelSelector: RELEASE_LABEL };
    const group = new WatchGroup(client);
    for (const [type, store] of this.#cache.members) group.add(type, store, { namespace });
    group.add(replicaSets, this.#cache.replicaSets, { namespace });
    group.add(commands, this.#cache.commands, labeled);
    this.#watches = group.list();
    const addOptional = (type: ResourceType, labelSelector?: string): Watch =>
      group.add(type, createWorkloadStore(), { namespace, labelSelector, backoff: OPTIONAL_BACKOFF });
    // Jobs can be many and short-lived.
    this.#otherKinds = [
      ...[statefulSets, daemonSets, cronJobs].map((type) => addOptional(type)),
      addOptional(jobs, RELEASE_LABEL),
    ];
    this.#remoteReleases = options.server === undefined ? undefined : addOptional(releases);
    this.#running = this.#run().then(() => group.stop());
  }

  get state(): ClusterState {
    const stale = this.#listStale();
    if (stale.length === 0 || this.#staleTimer.wasFreshWithin(RESUME_GRACE_MS)) return { state: 'ready' };
    const isOverdue = this.#staleTimer.msSinceFoundStale() > UNREACHABLE_AFTER_MS;
    // Waiting for every response keeps the message from changing as they arrive.
    const isKnown = isOverdue || stale.every(({ error }) => error !== undefined);
    const refusal = isKnown ? findRefusal(stale, this.#options.namespace) : undefined;
    const problem = refusal ?? (isOverdue ? UNREACHABLE : undefined);
    return problem === undefined ? { state: 'connecting' } : { state: 'failed', ...problem };
  }

  /** A cluster can have several URLs, and the account cannot read the UID of a namespace. That of a member serves. */
  get address(): string | undefined {
    if (this.state.state !== 'ready') return undefined;
    const { server = 'local', namespace } = this.#options;
    return this.#cache.oldestMemberUid ?? `${server} ${namespace}`;
  }

  members(release: string): MemberObjects[] {
    const absent = this.#watches.filter(isAbsent).map(({ type }) => type);
    const types = [...this.#cache.members.keys()].filter((type) => !absent.includes(type));
    // Several times faster than `flatMap`.
    return ([] as MemberObjects[]).concat(...types.map((type) => this.#cache.list(type, release)));
  }

  survey(knownReleases: string[]): NamespaceSurvey | undefined {
    if (this.#optionalWatches.some(({ store, error }) => !store.isSynced && error === undefined)) return undefined;
    const remote = this.#remoteReleases;
    const names = [
      ...knownReleases,
      ...(remote?.store.list().map(({ metadata }) => metadata.name) ?? []),
      // Its Commands are the only trace of a Release in a third cluster.
      ...new Set(this.#cache.commands.list().map(releaseOf)),
    ];
    const members = [...this.#cache.members].map(([type, store]) => ({ type, store }));
    const sources = [...members, ...this.#otherKinds.filter(isReadable)];
    return surveyNamespace(this.#options.namespace, sources, remote && !isReadable(remote) ? undefined : names);
  }

  async send(command: MemberCommand, signal: AbortSignal): Promise<void> {
    const { namespace, server } = this.#options;
    try {
      await this.#create(command, signal);
    } catch (error) {
      signal.throwIfAborted();
      // The error is not attached as the cause, which Temporal would store in the history.
      throw new UserFacingError(server === undefined ? formatErrorLine(error) : describeSendError(error, command.spec));
    }
    const store = this.#cache.commands;
    const isCached = (): boolean => store.get({ namespace, name: command.name }) !== undefined;
    if (!(await store.waitFor(isCached, { timeoutMs: CACHE_TIMEOUT_MS, signal })))
      throw new UserFacingError(`Command ${command.name} exists, but the watch has not delivered it`);
  }

  stop(): Promise<void> {
    this.#stopped.abort();
    return this.#running;
  }

  async #create({ name, release, spec }: MemberCommand, signal: AbortSignal): Promise<void> {
    const { client, namespace } = this.#options;
    try {
      this.#user ??= reviewSelf(client).then(({ user }) => user);
      const command: Command = {
        apiVersion: HOLDFAST_API_VERSION,
        kind: COMMAND.kind,
        metadata: { namespace, name, labels: { [RELEASE_LABEL]: release } },
        spec: { ...spec, user: await untilAborted(this.#user, signal) },
      };
      await client.create(commands, command, { signal });
    } catch (error) {
      if (isApiError(error, 'alreadyExists')) return;
      this.#user = undefined;
      throw error;
    }
  }

  get #optionalWatches(): Watch[] {
    return this.#otherKinds.concat(this.#remoteReleases ?? []);
  }

  #listStale(): Watch[] {
    return this.#watches.filter((watch) => !watch.store.isFresh() && !isAbsent(watch));
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    let reported: ClusterState = { state: 'connecting' };
    while (await pause(reported.state === 'connecting' ? CONNECTING_CHECK_INTERVAL_MS : CHECK_INTERVAL_MS, signal)) {
      const hasNewKind = this.#watches.some((watch) => watch.store.isFresh() && isApiError(watch.error, 'notFound'));
      this.#recordFreshness();
      const { state } = this;
      const hasChanged = JSON.stringify(state) !== JSON.stringify(reported);
      if (hasChanged && state.state === 'failed') this.#logFailure();
      reported = state;
      if (hasChanged || hasNewKind) this.#options.onChange();
    }
  }

  #recordFreshness(): void {
    for (const watch of [...this.#watches, ...this.#optionalWatches])
      if (watch.store.isFresh()) watch.error = undefined;
    this.#staleTimer.recordCheck(this.#listStale().length === 0);
  }

  /** The log has the network error that the status leaves out. */
  #logFailure(): void {
    const { server, namespace, log } = this.#options;
    const error = this.#listStale().find((watch) => watch.error !== undefined)?.error;
    const problem = error?.status === undefined ? error?.message : `status ${error.status}`;
    log.warn({ server, namespace, problem }, 'cannot watch the members of Releases');
  }
}

/** A kind whose CRD is not installed has no members. Its reflector keeps trying. */
const isAbsent = (watch: Watch): boolean =>
  !REQUIRED_TYPES.includes(watch.type) && isApiError(watch.error, 'notFound') && !watch.store.isFresh();

const isReadable = ({ store, error }: Watch): boolean => store.isSynced && !isApiError(error, 'forbidden', 'notFound');
