/** Loads the API server address and credentials from a kubeconfig or the in-cluster config. */
import { createHash } from 'node:crypto';
import type { RequestOptions } from 'node:https';
import type { KubeConfig } from '@kubernetes/client-node';
import { CredentialPlugin } from './credential-plugin.ts';
import { importKubeConfigLibrary } from './kubeconfig-library.ts';
import { type Environment, ProxySettings } from './proxy.ts';

export interface KubeconfigSource {
  /** Defaults to `$KUBECONFIG`, the home directory or the in-cluster config, in that order. */
  kubeconfigPath?: string;
  /** The content of a kubeconfig, instead of a path. Pass untrusted content through `sanitizeKubeconfig` first. */
  kubeconfigText?: string;
  /** Defaults to the current context. */
  context?: string;
  /** Selects the proxy and is passed to a credential plugin. Defaults to no variables. */
  env?: Environment;
}

/** Like client-go's rest.Config. Configs with the same fingerprint can share connections. */
export interface RestConfig {
  /** Scheme, host and port. */
  origin: string;
  /** Path prefix of the API. Empty in most clusters. */
  basePath: string;
  proxyUrl: string | undefined;
  /** Connects through `proxyUrl`. For WebSockets, which do not use the connection pools. */
  proxyAgent?: RequestOptions['agent'];
  tls: { ca?: Buffer; cert?: Buffer; key?: Buffer; rejectUnauthorized?: boolean; servername?: string };
  headers: Record<string, string>;
  fingerprint: string;
}

interface LoadedConfig {
  config: KubeConfig;
  plugin: CredentialPlugin | undefined;
}

/** Reload interval for certificates and tokens. client-node itself rereads token files every minute. */
const REREAD_AFTER_MS = 30_000;

/** Caches the credentials. Reloads them periodically and after `invalidate`. */
export class Credentials {
  readonly #source: KubeconfigSource;
  readonly #closed = new AbortController();
  #kubeConfig: Promise<LoadedConfig> | undefined;
  #restConfig: Promise<RestConfig> | undefined;
  #readAt = 0;

  constructor(source: KubeconfigSource) {
    this.#source = source;
  }

  /** @throws Error if there is no usable kubeconfig. */
  current(): Promise<RestConfig> {
    if (this.#restConfig === undefined || performance.now() - this.#readAt > REREAD_AFTER_MS) {
      this.#readAt = performance.now();
      this.#restConfig = this.#read().catch((error: unknown) => {
        this.#restConfig = undefined;
        throw error;
      });
    }
    return this.#restConfig;
  }

  /** Forces a reload after a 401, unless `rejected` has already been replaced. */
  async invalidate(rejected: RestConfig): Promise<void> {
    if ((await this.#restConfig) !== rejected) return;
    this.#kubeConfig = undefined;
    this.#restConfig = undefined;
  }

  /** Kills a credential plugin that is still running. */
  close(): void {
    this.#closed.abort();
  }

  async #read(): Promise<RestConfig> {
    this.#kubeConfig ??= loadKubeConfig(this.#source);
    try {
      return await buildRestConfig(await this.#kubeConfig, this.#closed.signal);
    } catch (error) {
      this.#kubeConfig = undefined;
      throw error;
    }
  }
}

async function loadKubeConfig(source: KubeconfigSource): Promise<LoadedConfig> {
  const { KubeConfig } = await importKubeConfigLibrary();
  const config = new KubeConfig();
  if (source.kubeconfigText !== undefined) config.loadFromString(source.kubeconfigText);
  else if (source.kubeconfigPath === undefined) config.loadFromDefault();
  else config.loadFromFile(source.kubeconfigPath);
  if (source.context !== undefined) config.setCurrentContext(source.context);
  const { env = {} } = source;
  applyProxySettings(config, env);
  return { config, plugin: takePlugin(config, env) };
}

/** As in kubectl, `proxy-url` takes precedence over the environment. */
function applyProxySettings(config: KubeConfig, env: Environment): void {
  const current = config.getCurrentCluster();
  if (current === null || current.proxyUrl) return;
  const proxyUrl = new ProxySettings(env).for(new URL(current.server));
  config.clusters = config.clusters.map((cluster) => (cluster === current ? { ...cluster, proxyUrl } : cluster));
}

/** Removes the plugin from `config`, so that client-node does not run it too. */
function takePlugin(config: KubeConfig, env: Environment): CredentialPlugin | undefined {
  const [current, cluster] = [config.getCurrentUser(), config.getCurrentCluster()];
  if (!current?.exec || cluster === null) return undefined;
  config.users = config.users.map((user) => (user === current ? { ...user, exec: undefined } : user));
  return new CredentialPlugin(current.exec, cluster, env);
}

async function buildRestConfig({ config, plugin }: LoadedConfig, signal: AbortSignal): Promise<RestConfig> {
  const cluster = config.getCurrentCluster();
  if (cluster === null) throw new Error(`kubeconfig has no cluster for context "${config.getCurrentContext()}"`);
  const options: RequestOptions = (await plugin?.requestOptions(signal)) ?? {};
  await config.applyToHTTPSOptions(options);
  const url = new URL(cluster.server);
  const tls = definedOnly({
    ca: options.ca as Buffer | undefined,
    cert: options.cert as Buffer | undefined,
    key: options.key as Buffer | undefined,
    rejectUnauthorized: options.rejectUnauthorized,
    servername: options.servername,
  });
  const endpoint = { origin: url.origin, basePath: url.pathname.replace(/\/+$/, ''), proxyUrl: cluster.proxyUrl, tls };
  const proxyAgent = cluster.proxyUrl ? options.agent : undefined;
  return { ...endpoint, proxyAgent, headers: buildHeaders(options), fingerprint: fingerprintOf(endpoint) };
}

function buildHeaders(options: RequestOptions): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(options.headers ?? {})) {
    if (value !== undefined) headers[name.toLowerCase()] = String(value).trim();
  }
  if (options.auth) headers.authorization = `Basic ${Buffer.from(options.auth).toString('base64')}`;
  return headers;
}

function fingerprintOf(endpoint: Omit<RestConfig, 'headers' | 'fingerprint'>): string {
  const hash = createHash('sha256').update(JSON.stringify([endpoint.origin, endpoint.proxyUrl ?? '']));
  const { ca, cert, key, rejectUnauthorized, servername } = endpoint.tls;
  for (const part of [ca, cert, key]) hash.update(part ?? '').update('\0');
  return hash.update(JSON.stringify([rejectUnauthorized ?? true, servername ?? ''])).digest('hex');
}

function definedOnly<T extends object>(value: T): Partial<T> {
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== undefined)) as Partial<T>;
}
