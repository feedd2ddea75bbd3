/** A namespace in another cluster. Its connection follows the kubeconfig in a Secret. */
import type { LookupFunction } from 'node:net';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import type {
  ClusterProblem,
  ClusterState,
  MemberCommand,
  MemberObjects,
  NamespaceSurvey,
} from '../../../core/release/types.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { InvalidKubeconfigError } from '../../../kubernetes/inline-kubeconfig.ts';
import { type FollowFailure, KubeconfigFollower } from '../../../kubernetes/kubeconfig-follower.ts';
import { MissingSecretError } from '../../../kubernetes/secret-key.ts';
import type { Logger } from '../../ports.ts';
import { NamespaceConnection, UNREACHABLE_AFTER_MS } from './connection.ts';
import { UNREACHABLE } from './problems.ts';
import { type Confinement, checkHosts, checkRoute, checkServed, listHosts, type NetworkRules } from './route.ts';
import type { MemberCluster } from './types.ts';

export interface RemoteAccess extends NetworkRules {
  /** For the controller's own cluster. */
  client: KubernetesClient;
  createClient(kubeconfigText: string, lookup: LookupFunction | undefined): KubernetesClient;
  log: Logger;
  /** Set if Holdfast serves only some namespaces. */
  confinement?: Confinement;
}

interface RemoteOptions extends RemoteAccess {
  secret: { namespace: string; name: string };
  namespace: string;
  hosts?: string[];
  knownHosts?: string[];
  onChange(): void;
}

const KEY = 'kubeconfig';
const RETRY_INTERVAL_MS = 2_000;
/** A GitOps tool deletes a Release and its Secret in any order, and the Release has yet to tell its members. */
const KEPT_WITHOUT_SECRET_MS = 60_000;

export class RemoteCluster implements MemberCluster {
  readonly #options: RemoteOptions;
  readonly #follower: KubeconfigFollower<NamespaceConnection, ClusterProblem>;
  #isStopped = false;
  #connectedHosts?: string[];
  #knownHosts?: string[];

  constructor(options: RemoteOptions) {
    this.#options = options;
    this.#knownHosts = options.hosts ? undefined : options.knownHosts;
    const secret = { ...options.secret, key: KEY };
    this.#follower = new KubeconfigFollower<NamespaceConnection, ClusterProblem>(secret, {
      ...options,
      checkRoute: async (kubeconfig) => {
        // Whoever can write only the Secret must not choose where the controller connects to.
        const hosts = options.hosts ?? this.hosts;
        if (hosts) checkHosts(kubeconfig, hosts);
        if (options.confinement) await checkServed(kubeconfig, options.namespace, options.confinement);
        const route = await checkRoute(kubeconfig, options);
        this.#connectedHosts = listHosts(kubeconfig);
        return route;
      },
      connect: (client, route) => new NamespaceConnection({ ...options, client, server: route?.server }),
      // The old connection serves until the new one has synced, so that a rotated token does not interrupt a release.
      delaysHandover: (next) => this.state.state !== 'connecting' && next.state.state === 'connecting',
      classifyError: (error, unusableForMs) => this.#classifyError(error, unusableForMs),
      retryIntervalMs: RETRY_INTERVAL_MS,
    });
  }

  get #problem(): ClusterProblem | undefined {
    return this.#isStopped ? UNREACHABLE : this.#follower.problem;
  }

  get state(): ClusterState {
    if (this.#problem !== undefined) return { state: 'failed', ...this.#problem };
    return this.#follower.connection?.state ?? { state: 'connecting' };
  }

  get address(): string | undefined {
    return this.#problem === undefined ? this.#follower.connection?.address : undefined;
  }

  get hosts(): string[] | undefined {
    if (this.#connectedHosts && this.state.state === 'ready') this.#knownHosts ??= this.#connectedHosts;
    return this.#knownHosts;
  }

  members(release: string): MemberObjects[] {
    return this.#follower.connection?.members(release) ?? [];
  }

  survey(knownReleases: string[]): NamespaceSurvey | undefined {
    return this.#follower.connection?.survey(knownReleases);
  }

  async send(command: MemberCommand, signal: AbortSignal): Promise<void> {
    if (this.#follower.connection === undefined) throw new UserFacingError((this.#problem ?? UNREACHABLE).message);
    await this.#follower.connection.send(command, signal);
  }

  async stop(): Promise<void> {
    await this.#follower.stop();
    this.#isStopped = true;
  }

  #classifyError(error: unknown, unusableForMs: number): FollowFailure<ClusterProblem> | undefined {
    const { secret, log } = this.#options;
    if (error instanceof MissingSecretError) {
      const message = `Secret ${secret.name} ${error.problem}`;
      return { problem: { reason: 'SecretMissing', message }, keepsConnection: unusableForMs < KEPT_WITHOUT_SECRET_MS };
    }
    if (error instanceof InvalidKubeconfigError) {
      const message = `The kubeconfig in Secret ${secret.name} is refused: ${error.message}`;
      return { problem: { reason: 'InvalidKubeconfig', message } };
    }
    if (isApiError(error, 'forbidden')) {
      const message = `The controller may not read Secret ${secret.name}`;
      return { problem: { reason: 'SecretMissing', message } };
    }
    // An outage of the controller's own cluster says nothing about an open connection to this one.
    if (isApiError(error) && this.#follower.connection !== undefined) return undefined;
    if (unusableForMs < UNREACHABLE_AFTER_MS) return undefined;
    const message = isApiError(error)
      ? `Secret ${secret.name} cannot be read`
      : `The host in the kubeconfig of Secret ${secret.name} cannot be resolved`;
    if (this.#problem?.message !== message)
      log.warn({ ...secret, problem: formatErrorLine(error) }, 'cannot connect with a kubeconfig Secret');
    return { problem: { reason: 'ClusterUnreachable', message } };
  }
}
