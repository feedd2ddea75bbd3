/**
 * Connects the fault proxy to the API server, and writes the kubeconfig that points clients at the proxy. Credentials
 * pass through unchanged. The proxy adds them only if a client cannot send them.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { type ClientRequest, Agent as HttpAgent, request as httpRequest, type RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';

/** The address and credentials of the real API server. `ca`, `cert` and `key` are PEM-encoded. */
export interface UpstreamTarget {
  url: string;
  ca?: string;
  cert?: string;
  key?: string;
  token?: string;
  skipTlsVerify?: boolean;
}

/** Sends requests to the API server over HTTP/1.1 keep-alive connections. */
export interface Upstream {
  token: string | undefined;
  request(options: Pick<RequestOptions, 'method' | 'path' | 'headers'>): ClientRequest;
  close(): void;
}

/** Creates the connection pool. Connections are opened lazily. */
export function createUpstream(target: UpstreamTarget): Upstream {
  const url = new URL(target.url);
  const secure = url.protocol === 'https:';
  // Close idle connections before the server does at 90 s. A request racing that close would be an unintended fault.
  const pooling = { keepAlive: true, timeout: 30_000 };
  const agent = secure ? new HttpsAgent(pooling) : new HttpAgent(pooling);
  const open = secure ? httpsRequest : httpRequest;
  const base = { host: url.hostname, port: url.port || (secure ? 443 : 80), agent, ...tlsOptions(target) };
  return {
    token: target.token,
    request: (options) => open({ ...base, ...options }),
    close: () => agent.destroy(),
  };
}

function tlsOptions(target: UpstreamTarget) {
  const { ca, cert, key, skipTlsVerify = false } = target;
  return { ca, cert, key, rejectUnauthorized: !skipTlsVerify };
}

interface Kubeconfig {
  'current-context': string;
  contexts: { name: string; context: { cluster: string; user: string; namespace?: string } }[];
  clusters: { name: string; cluster: Record<string, unknown> & { server: string } }[];
  users: { name: string; user: Record<string, unknown> }[];
}

/**
 * Reads the current context of a kubeconfig file. Supports an inline token, and client certificates and a CA either
 * inline or as files. Exec plugins are not supported.
 * @throws Error if the file has no usable current context.
 */
export function readUpstreamTarget(kubeconfigPath: string): UpstreamTarget {
  const config = parse(readFileSync(kubeconfigPath, 'utf8')) as Kubeconfig;
  const { cluster, user } = currentContext(config, kubeconfigPath);
  const pem = (from: Record<string, unknown>, field: string) => readPem(from, field, dirname(kubeconfigPath));
  return {
    url: cluster.server,
    ca: pem(cluster, 'certificate-authority'),
    cert: pem(user, 'client-certificate'),
    key: pem(user, 'client-key'),
    token: typeof user.token === 'string' ? user.token : undefined,
    skipTlsVerify: cluster['insecure-skip-tls-verify'] === true,
  };
}

function currentContext(config: Kubeconfig, path: string) {
  const context = config.contexts?.find((entry) => entry.name === config['current-context'])?.context;
  const cluster = config.clusters?.find((entry) => entry.name === context?.cluster)?.cluster;
  if (!context || !cluster) throw new Error(`${path} has no current context with a cluster`);
  return { cluster, user: config.users?.find((entry) => entry.name === context.user)?.user ?? {} };
}

/** `<field>-data` holds base64, `<field>` names a file relative to the kubeconfig. */
function readPem(from: Record<string, unknown>, field: string, directory: string): string | undefined {
  const inline = from[`${field}-data`];
  if (typeof inline === 'string') return Buffer.from(inline, 'base64').toString('utf8');
  const file = from[field];
  return typeof file === 'string' ? readFileSync(resolve(directory, file), 'utf8') : undefined;
}

/** Writes a kubeconfig that points at the proxy. client-node requires `insecure-skip-tls-verify` for plain `http:`. */
export function writeProxyKubeconfig(path: string, url: string, token: string | undefined): void {
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'fault-proxy',
    clusters: [{ name: 'fault-proxy', cluster: { server: url, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'fault-proxy', user: token === undefined ? {} : { token } }],
    contexts: [{ name: 'fault-proxy', context: { cluster: 'fault-proxy', user: 'fault-proxy' } }],
  };
  writeFileSync(path, `${JSON.stringify(config, null, 2)}\n`, { mode: 0o600 });
}
