/** Tells whether the proxy of a service mesh stands between a caller and a pod's TCP port. */
import type { Pod } from '../../crds/kubernetes.ts';
import { runningContainers } from './containers.ts';

export interface MeshProxy {
  container: string;
  /** Lists the ports that bypass the proxy. */
  annotation: string;
}

const PROXIES: readonly MeshProxy[] = [
  { container: 'istio-proxy', annotation: 'traffic.sidecar.istio.io/excludeInboundPorts' },
  { container: 'linkerd-proxy', annotation: 'config.linkerd.io/skip-inbound-ports' },
];

export const MESH_PORT_ANNOTATIONS: readonly string[] = PROXIES.map(({ annotation }) => annotation);

/** Linkerd also accepts ranges. */
const lists = (ports: string, port: number): boolean =>
  ports.split(',').some((entry) => {
    const [from = Number.NaN, to = from] = entry.split('-').map(Number);
    return from <= port && port <= to;
  });

export function findProxyBefore({ metadata, spec }: Pod, port: number): MeshProxy | undefined {
  const names = runningContainers(spec).map(({ name }) => name);
  return PROXIES.find(
    ({ container, annotation }) => names.includes(container) && !lists(metadata.annotations?.[annotation] ?? '', port),
  );
}
