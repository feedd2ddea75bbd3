/** Creates the Kubernetes client for a command and resolves its default namespace. */
import type { KubeConfig } from '@kubernetes/client-node';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { CLI_FIELD_MANAGER } from '../../core/well-known-keys.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { importKubeConfigLibrary } from '../../kubernetes/kubeconfig-library.ts';
import type { ClusterFlags } from './options.ts';

export interface NamespaceFlags extends ClusterFlags {
  namespace?: string;
}

/** Runs `use` with a client, then closes the client. @throws UserFacingError if there is no usable kubeconfig. */
export async function withCluster<T>(
  flags: NamespaceFlags,
  use: (client: KubernetesClient, namespace: string) => Promise<T>,
): Promise<T> {
  const namespace = flags.namespace ?? (await getContextNamespace(flags));
  const { kubeconfig: kubeconfigPath, context } = flags;
  // Imported lazily, so that --help and --version do not load the HTTP client.
  const { createKubernetesClient } = await import('../../kubernetes/client.ts');
  const source = { kubeconfigPath, context, env: process.env };
  const client = createKubernetesClient({ ...source, fieldManager: CLI_FIELD_MANAGER, isShortLived: true });
  try {
    return await use(client, namespace);
  } finally {
    await client.close();
  }
}

/** Returns the namespace of the kubeconfig context, or `default`, as kubectl does. */
export async function getContextNamespace(flags: ClusterFlags): Promise<string> {
  const config = await loadKubeConfig(flags);
  return config.getContextObject(config.getCurrentContext())?.namespace || 'default';
}

/** @throws UserFacingError if a flag selects a kubeconfig or a context that cannot be used. */
export async function hasKubeconfig(flags: ClusterFlags): Promise<boolean> {
  try {
    const config = await loadKubeConfig(flags);
    const server = config.getCurrentCluster()?.server;
    // The library assumes this server if it finds no configuration.
    return server !== undefined && server !== 'http://localhost:8080';
  } catch (error) {
    if (flags.kubeconfig !== undefined || flags.context !== undefined) throw error;
    return false;
  }
}

/** @throws UserFacingError if the file cannot be read or lacks the requested context. */
export async function loadKubeConfig({ kubeconfig, context }: ClusterFlags): Promise<KubeConfig> {
  const { KubeConfig } = await importKubeConfigLibrary();
  const config = new KubeConfig();
  try {
    if (kubeconfig === undefined) config.loadFromDefault();
    else config.loadFromFile(kubeconfig);
  } catch (cause) {
    throw new UserFacingError(`The kubeconfig cannot be read: ${formatErrorLine(cause)}`, { cause });
  }
  if (context === undefined) return config;
  if (config.getContextObject(context) === null)
    throw new UserFacingError(`The kubeconfig has no context "${context}"`);
  config.setCurrentContext(context);
  return config;
}
