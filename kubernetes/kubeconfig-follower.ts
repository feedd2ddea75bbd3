/** Keeps a connection to another cluster, and replaces it whenever the kubeconfig in a Secret changes. */
import type { LookupFunction } from 'node:net';
import type { KubernetesClient } from './client.ts';
import { pause, untilAborted } from './deadline.ts';
import { InvalidKubeconfigError, sanitizeKubeconfig } from './inline-kubeconfig.ts';
import { readSecretKey, type SecretKeyRef } from './secret-key.ts';

export interface Route {
  /** The URL without user name and password. */
  server: string;
  /** Checks each new connection again, because a name can resolve to another address by then. */
  lookup: LookupFunction | undefined;
}

export interface FollowFailure<Problem> {
  problem: Problem;
  /** By default a problem closes the connection. */
  keepsConnection?: boolean;
}

export interface FollowOptions<Connection, Problem> {
  /** For the cluster that has the Secret. */
  client: KubernetesClient;
  /** Runs at every poll. @throws InvalidKubeconfigError if the address is not allowed, or a DNS error. */
  checkRoute?(kubeconfig: string): Promise<Route>;
  createClient(kubeconfig: string, lookup: LookupFunction | undefined): KubernetesClient;
  connect(client: KubernetesClient, route: Route | undefined): Connection;
  /** The old connection serves while this is true. By default the new one takes over at once. */
  delaysHandover?(next: Connection): boolean;
  /**
   * Gets a MissingSecretError, an InvalidKubeconfigError, an ApiError or an error of `checkRoute`. A result of undefined
   * leaves the connection and the problem as they are.
   */
  classifyError(error: unknown, unusableForMs: number): FollowFailure<Problem> | undefined;
  /** A shorter poll interval for as long as there is a problem or no connection. */
  retryIntervalMs?: number;
  onChange?(): void;
}

interface Opened<Connection> {
  kubeconfig: string;
  client: KubernetesClient;
  connection: Connection;
}

/** Secrets are polled, because watching them would need permission to list every Secret. */
const POLL_INTERVAL_MS = 10_000;
const HANDOVER_CHECK_INTERVAL_MS = 50;

export class KubeconfigFollower<Connection extends { stop(): Promise<void> }, Problem extends { message: string }> {
  readonly #options: FollowOptions<Connection, Problem>;
  readonly #stopped = new AbortController();
  readonly #running: Promise<void>;
  /** Ends the wait between two polls. */
  #wake = new AbortController();
  #secret: SecretKeyRef;
  #opened: Opened<Connection> | undefined;
  #problem: Problem | undefined;
  /** When the Secret was last usable, or the first attempt began. */
  #lastUsableAt = performance.now();

  constructor(secret: SecretKeyRef, options: FollowOptions<Connection, Problem>) {
    this.#secret = secret;
    this.#options = options;
    this.#running = this.#run();
  }

  get connection(): Connection | undefined {
    return this.#opened?.connection;
  }

  get problem(): Problem | undefined {
    return this.#problem;
  }

  /** Reads `secret` at once and from now on. The connection stays if the kubeconfig is the same. */
  follow(secret: SecretKeyRef): void {
    this.#secret = secret;
    this.#wake.abort();
  }

  stop(): Promise<void> {
    this.#stopped.abort();
    this.#wake.abort();
    return this.#running;
  }

  async #run(): Promise<void> {
    const { retryIntervalMs = POLL_INTERVAL_MS } = this.#options;
    while (!this.#stopped.signal.aborted) {
      this.#wake = new AbortController();
      await this.#poll().catch((error: unknown) => this.#handleError(error));
      await pause(this.#problem || !this.#opened ? retryIntervalMs : POLL_INTERVAL_MS, this.#wake.signal);
    }
    await this.#update(undefined, this.#problem);
  }

  async #poll(): Promise<void> {
    const options = this.#options;
    const { signal } = this.#stopped;
    const kubeconfig = sanitizeKubeconfig(await untilAborted(readSecretKey(options.client, this.#secret), signal));
    const isUnchanged = kubeconfig === this.#opened?.kubeconfig;
    let route: Route | undefined;
    try {
      if (options.checkRoute !== undefined) route = await untilAborted(options.checkRoute(kubeconfig), signal);
    } catch (error) {
      // An open connection outlasts a DNS outage, unless the kubeconfig has changed.
      if (error instanceof InvalidKubeconfigError || !isUnchanged) throw error;
    }
    this.#lastUsableAt = performance.now();
    if (isUnchanged) return await this.#update(this.#opened, undefined);
    const client = options.createClient(kubeconfig, route?.lookup);
    const connection = options.connect(client, route);
    while (this.#opened && options.delaysHandover?.(connection) && (await pause(HANDOVER_CHECK_INTERVAL_MS, signal)));
    await this.#update({ kubeconfig, client, connection }, undefined);
  }

  async #handleError(error: unknown): Promise<void> {
    if (this.#stopped.signal.aborted) return;
    const failure = this.#options.classifyError(error, performance.now() - this.#lastUsableAt);
    if (failure !== undefined) await this.#update(failure.keepsConnection ? this.#opened : undefined, failure.problem);
  }

  async #update(opened: Opened<Connection> | undefined, problem: Problem | undefined): Promise<void> {
    const old = this.#opened;
    if (opened === old && problem?.message === this.#problem?.message) return;
    this.#opened = opened;
    this.#problem = problem;
    this.#options.onChange?.();
    if (old === undefined || old === opened) return;
    await old.connection.stop();
    await old.client.close();
  }
}
