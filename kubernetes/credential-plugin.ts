/**
 * Runs the exec credential plugin of a kubeconfig. `@kubernetes/client-node` would wait for it forever, and does not
 * set `KUBERNETES_EXEC_INFO`, from which plugins read the API version and the cluster.
 */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import type { RequestOptions } from 'node:https';
import { promisify } from 'node:util';
import type { Cluster } from '@kubernetes/client-node';
import type { Environment } from './proxy.ts';

/** The `exec` field of a kubeconfig's user. */
export interface PluginConfig {
  apiVersion?: string;
  command?: string;
  args?: string[] | null;
  env?: { name: string; value: string }[] | null;
  provideClusterInfo?: boolean;
}

interface CredentialStatus {
  token?: string;
  clientCertificateData?: string;
  clientKeyData?: string;
  expirationTimestamp?: string;
}

const TIMEOUT_MS = 60_000;

export class CredentialPlugin {
  readonly #config: PluginConfig;
  readonly #cluster: Cluster;
  readonly #env: Environment;
  readonly #timeoutMs: number;
  #status: CredentialStatus | undefined;

  constructor(config: PluginConfig, cluster: Cluster, env: Environment, timeoutMs = TIMEOUT_MS) {
    this.#config = config;
    this.#cluster = cluster;
    this.#env = env;
    this.#timeoutMs = timeoutMs;
  }

  /** Runs the plugin unless its last credential is still valid. `signal` kills it. @throws Error if it fails. */
  async requestOptions(signal: AbortSignal): Promise<RequestOptions> {
    if (this.#status === undefined || Date.parse(this.#status.expirationTimestamp ?? '') <= Date.now()) {
      this.#status = this.#parse(await this.#run(signal));
    }
    const { token, clientCertificateData: cert, clientKeyData: key } = this.#status;
    return { ...(token && { headers: { Authorization: `Bearer ${token}` } }), ...(cert && { cert, key }) };
  }

  async #run(signal: AbortSignal): Promise<string> {
    const { command, args, env: variables, apiVersion, provideClusterInfo } = this.#config;
    if (!command) throw new Error('user.exec.command of the kubeconfig is empty');
    const spec = { interactive: false, ...(provideClusterInfo && { cluster: await describeCluster(this.#cluster) }) };
    const env = {
      ...this.#env,
      ...Object.fromEntries((variables ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: 'ExecCredential', spec }),
    };
    const options = { env, signal, timeout: this.#timeoutMs, killSignal: 'SIGKILL' } as const;
    const running = promisify(execFile)(command, args ?? [], options);
    running.child.stdin?.end();
    try {
      return (await running).stdout;
    } catch (error) {
      // The error's own message is left out, because it repeats the arguments, which may contain secrets.
      const { killed, stderr, code } = error as { killed?: boolean; stderr?: string; code?: string | number };
      const reason = killed ? `did not finish within ${this.#timeoutMs / 1000} s` : `failed: ${stderr?.trim() || code}`;
      throw new Error(`the credential plugin ${command} ${reason}`);
    }
  }

  /** The error never quotes the output, which may contain a credential. */
  #parse(output: string): CredentialStatus {
    const status = parseStatus(output);
    if (status?.token || status?.clientCertificateData) return status;
    throw new Error(`the credential plugin ${this.#config.command} printed no token or certificate`);
  }
}

function parseStatus(output: string): CredentialStatus | undefined {
  try {
    return (JSON.parse(output) as { status?: CredentialStatus }).status;
  } catch {
    return undefined;
  }
}

async function describeCluster(cluster: Cluster): Promise<object> {
  return {
    server: cluster.server,
    'tls-server-name': cluster.tlsServerName,
    'insecure-skip-tls-verify': cluster.skipTLSVerify,
    'certificate-authority-data': cluster.caFile ? await readFile(cluster.caFile, 'base64') : cluster.caData,
    'proxy-url': cluster.proxyUrl,
  };
}
