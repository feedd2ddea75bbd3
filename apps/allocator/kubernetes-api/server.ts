/** The port of the aggregated API, which admits only the API server. See docs/adr/0069-allocation-api.md. */
import { formatErrorLine } from '../../../core/errors.ts';
import type { ConfigMap } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { configMaps } from '../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { WatchGroup } from '../../../kubernetes/watch-group.ts';
import type { Shutdown } from '../../../workers/shutdown.ts';
import { type Certificates, readKeyPair, splitCertificates } from '../certificates.ts';
import type { AllocatorConfig, KubernetesApiConfig } from '../config.ts';
import { type ServerOptions, startServer } from '../server.ts';
import type { AllocatorService } from '../service.ts';
import { SharedPodWatch } from './game-servers/shared-pod-watch.ts';
import { createApiHandler } from './routes.ts';

interface Ports extends Pick<ServerOptions, 'log' | 'certificatePollMs'> {
  client: KubernetesClient;
  shutdown: Shutdown;
}

const AUTHENTICATION = { namespace: 'kube-system', name: 'extension-apiserver-authentication' };
const FIRST_READ_MS = 5_000;

/** Its key `client-ca-file` signs the certificates of ordinary users, and must not count. */
function readFrontProxy({ data = {} }: Partial<ConfigMap> = {}): Pick<Certificates, 'ca' | 'names'> {
  return {
    ca: splitCertificates(data['requestheader-client-ca-file'] ?? ''),
    names: JSON.parse(data['requestheader-allowed-names'] || '[]') ?? [],
  };
}

/** Returns the port. @throws UserFacingError if the certificate cannot be read, or the address cannot be bound. */
export async function startApiServer(
  { listen, certDir }: KubernetesApiConfig,
  { namespaces, listName }: AllocatorConfig,
  service: AllocatorService,
  { client, log, shutdown, certificatePollMs }: Ports,
): Promise<number> {
  const [watches, store] = [new WatchGroup(client), new ObjectStore<ConfigMap>()];
  shutdown.add(() => watches.stop());
  watches.add(configMaps, store, {
    namespace: AUTHENTICATION.namespace,
    fieldSelector: `metadata.name=${AUTHENTICATION.name}`,
    onWatchError: (error) =>
      log.warn({ problem: formatErrorLine(error) }, `cannot watch configmap/${AUTHENTICATION.name}; retrying`),
  });
  // Until it is read, this port admits nobody. That must not keep the other port from serving.
  await store.waitFor(() => store.isSynced, { timeoutMs: FIRST_READ_MS });
  const stopping = new AbortController();
  const podWatches = new Map(namespaces.map((namespace) => [namespace, new SharedPodWatch(client, namespace)]));
  const handler = createApiHandler(service, { client, namespaces, listName, podWatches, stopping: stopping.signal });
  const server = await startServer({
    ...{ listen, log, certificatePollMs, flag: '--kubernetes-api-listen', handler },
    readCertificates: async () => ({
      ...(await readKeyPair(certDir, '--kubernetes-api-cert-dir')),
      ...readFrontProxy(store.get(AUTHENTICATION)),
    }),
  });
  shutdown.add(() => {
    stopping.abort();
    return server.stop();
  });
  return server.port;
}
