/** A namespace in another cluster. Its connection follows the kubeconfig in a Secret. */
import type { LookupFunction } from 'node:net';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import type { ClusterProblem, ClusterState, MemberCommand, MemberObjects } from '../../../core/release/types.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { pause, untilAborted } from '../../../kubernetes/deadline.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { InvalidKubeconfigError, sanitizeKubeconfig } from '../../../kubernetes/inline-kubeconfig.ts';
import { secrets } from '../../../kubernetes/resource-types.ts';
import type { Logger } from '../../ports.ts';
import { NamespaceConnection, UNREACHABLE_AFTER_MS } from './connection.ts';
import { UNREACHABLE } from './problems.ts';
import { checkRoute, type NetworkRules } from './route.ts';
import type { MemberCluster } from './types.ts';

export interface RemoteAccess extends NetworkRules {
  /** For the controller's own cluster. */
  client: KubernetesClient;
  createClient(kubeconfigText: string, lookup: LookupFunction | undefined): KubernetesClient;
  log: Logger;
}

interface RemoteOptions extends RemoteAccess {
  secret: { namespace: string; name: string };
  namespace: string;
  onChange(): void;
}

interface Session {
  kubeconfig: string;
  client: KubernetesClient;
  connection: NamespaceConnection;
}

const KEY = 'kubeconfig';
/** Secrets are polled, because watching them would need permission to list every Secret. */
const REFRESH_INTERVAL_MS = 10_000;
const RETRY_INTERVAL_MS = 2_000;
const HANDOVER_CHECK_INTERVAL_MS = 50;
/** A GitOps tool deletes a Release and its Secret in any order, and the Release has yet to tell its members. */
const KEPT_WITHOUT_SECRET_MS = 60_000;

export class RemoteCluster implements MemberCluster {
  readonly #options: RemoteOptions;
  readonly #stopped = new AbortController();
  readonly #running: Promise<void>;
  #session: Session | undefined;
  #problem: ClusterProblem | undefined;
  /** When the Secret was last usable, or the first attempt began. */
  #lastUsableAt = performance.now();

  constructor(options: RemoteOptions) {
    this.#options = options;
    this.#running = this.#run();
  }

  get state(): ClusterState {
    if (this.#problem !== undefined) return { state: 'failed', ...this.#problem };
    return this.#session?.connection.state ?? { state: 'connecting' };
  }

  get address(): string | undefined {
    return this.#problem === undefined ? this.#session?.connection.address : undefined;
  }

  members(release: string): MemberObjects[] {
    return this.#session?.connection.members(release) ?? [];
  }

  async send(command: MemberCommand, signal: AbortSignal): Promise<void> {
    if (this.#session === undefined) throw new UserFacingError((this.#problem ?? UNREACHABLE).message);
    await this.#session.connection.send(command, signal);
  }

  stop(): Promise<void> {
    this.#stopped.abort();
    return this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    do await this.#refresh().catch((error: unknown) => (signal.aborted ? undefined : this.#handleError(error)));
    while (await pause(this.#problem || !this.#session ? RETRY_INTERVAL_MS : REFRESH_INTERVAL_MS, signal));
    await this.#update(undefined, UNREACHABLE);
  }

  async #refresh(): Promise<void> {
    const { client, secret: ref } = this.#options;
    const { signal } = this.#stopped;
    const secret = await untilAborted(findObject(client, secrets, ref), signal);
    const value = secret?.data?.[KEY];
    if (typeof value !== 'string') {
      const message = `Secret ${ref.name} ${secret === undefined ? 'does not exist' : `has no key ${KEY}`}`;
      const isKept = performance.now() - this.#lastUsableAt < KEPT_WITHOUT_SECRET_MS;
      return await this.#update(isKept ? this.#session : undefined, { reason: 'SecretMissing', message });
    }
    const kubeconfig = sanitizeKubeconfig(Buffer.from(value, 'base64'));
    const route = await untilAborted(checkRoute(kubeconfig, this.#options), signal).catch((error: unknown) => {
      // An open connection outlasts a DNS outage, unless the kubeconfig has changed.
      if (error instanceof InvalidKubeconfigError || kubeconfig !== this.#session?.kubeconfig) throw error;
    });
    this.#lastUsableAt = performance.now();
    if (route === undefined || kubeconfig === this.#session?.kubeconfig)
      return await this.#update(this.#session, undefined);
    const remote = this.#options.createClient(kubeconfig, route.lookup);
    const connection = new NamespaceConnection({ ...this.#options, client: remote, server: route.server });
    // The old connection serves until the new one has synced, so that a rotated token does not interrupt a release.
    const isHandingOver = (): boolean => this.state.state !== 'connecting' && connection.state.state === 'connecting';
    while (this.#session !== undefined && isHandingOver() && (await pause(HANDOVER_CHECK_INTERVAL_MS, signal)));
    await this.#update({ kubeconfig, client: remote, connection }, undefined);
  }

  async #handleError(error: unknown): Promise<void> {
    const { secret, log } = this.#options;
    if (error instanceof InvalidKubeconfigError) {
      const message = `The kubeconfig in Secret ${secret.name} is refused: ${error.message}`;
      return await this.#update(undefined, { reason: 'InvalidKubeconfig', message });
    }
    if (isApiError(error, 'forbidden')) {
      const message = `The controller may not read Secret ${secret.name}`;
      return await this.#update(undefined, { reason: 'SecretMissing', message });
    }
    // An outage of the controller's own cluster says nothing about an open connection to this one.
    if (isApiError(error) && this.#session !== undefined) return;
    if (performance.now() - this.#lastUsableAt < UNREACHABLE_AFTER_MS) return;
    const message = isApiError(error)
      ? `Secret ${secret.name} cannot be read`
      : `The host in the kubeconfig of Secret ${secret.name} cannot be resolved`;
    if (this.#problem?.message !== message)
      log.warn({ ...secret, problem: formatErrorLine(error) }, 'cannot connect with a kubeconfig Secret');
    await this.#update(undefined, { reason: 'ClusterUnreachable', message });
  }

  async #update(session: Session | undefined, problem: ClusterProblem | undefined): Promise<void> {
    const old = this.#session;
    if (session === old && problem?.message === this.#problem?.message) return;
    this.#session = session;
    this.#problem = problem;
    this.#options.onChange();
    if (old === undefined || old === session) return;
    await old.connection.stop();
    await old.client.close();
  }
}
