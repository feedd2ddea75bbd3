/** Creates the Kubernetes client for a command and resolves its default namespace. */
import type { KubernetesClient } from '../kubernetes/client.ts';
import { CannotStart, sayError } from '../workers/startup-error.ts';
import type { ClusterFlags } from './options.ts';

export interface NamespaceFlags extends ClusterFlags {
  namespace?: string;
}

/** Runs `use` with a client, then closes the client. @throws UserFacingError if there is no usable kubeconfig. */
export async function withCluster<T>(
  flags: NamespaceFlags,
  use: (client: KubernetesClient, namespace: string) => Promise<T>,
): Promise<T> {
  const namespace = flags.namespace ?? (await namespaceOfContext(flags));
  const { kubeconfig: kubeconfigPath, context } = flags;
  // Imported lazily, so that --help and --version do not load the HTTP client.
  const { createKubernetesClient } = await import('../kubernetes/client.ts');
  // A separate field manager attributes these writes to the user instead of the controller.
  const client = createKubernetesClient({ kubeconfigPath, context, fieldManager: 'holdfast-cli' });
  try {
    return await use(client, namespace);
  } finally {
    await client.close();
  }
}

/** Returns the namespace of the kubeconfig context, or `default`, as kubectl does. */
export async function namespaceOfContext({ kubeconfig, context }: ClusterFlags): Promise<string> {
  const { KubeConfig } = await import('@kubernetes/client-node');
  const config = new KubeConfig();
  try {
    if (kubeconfig === undefined) config.loadFromDefault();
    else config.loadFromFile(kubeconfig);
  } catch (cause) {
    throw new CannotStart(`The kubeconfig cannot be read: ${sayError(cause)}`, { cause });
  }
  const name = context ?? config.getCurrentContext();
  const found = config.getContextObject(name);
  if (context !== undefined && found === null) throw new CannotStart(`The kubeconfig has no context "${context}"`);
  return found?.namespace || 'default';
}
