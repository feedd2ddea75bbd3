/** Applies the network rules of hooks to a kubeconfig, whose author could otherwise reach what hooks may not. */
import { isAtHost } from '../../../core/util/url-host.ts';
import { endpointOf, InvalidKubeconfigError } from '../../../kubernetes/inline-kubeconfig.ts';
import type { Route } from '../../../kubernetes/kubeconfig-follower.ts';
import type { ProxySettings } from '../../../kubernetes/proxy.ts';
import { AddressDenied, type ConnectionGuard } from '../../hooks/http/guard.ts';

export interface NetworkRules {
  guard: ConnectionGuard;
  /** The controller's own proxies, which are trusted. */
  proxies: ProxySettings;
}

/** `kubeconfig` is a result of `sanitizeKubeconfig`. @throws InvalidKubeconfigError, or a DNS error. */
export async function checkRoute(kubeconfig: string, { guard, proxies }: NetworkRules): Promise<Route> {
  const endpoint = endpointOf(kubeconfig);
  const url = new URL(endpoint.server);
  const server = `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
  if (endpoint.proxyUrl === undefined && proxies.for(url) === undefined) {
    await guard.resolve(url).catch(refuse('server'));
    return { server, lookup: guard.lookupFor(url) };
  }
  await guard.checkProxied(url).catch(refuse('server'));
  if (endpoint.proxyUrl === undefined) return { server, lookup: undefined };
  if (!/^https?:\/\//.test(endpoint.proxyUrl) || !URL.canParse(endpoint.proxyUrl))
    throw new InvalidKubeconfigError('proxy-url must be an http or https URL');
  const proxy = new URL(endpoint.proxyUrl);
  await guard.resolve(proxy).catch(refuse('proxy-url'));
  return { server, lookup: guard.lookupFor(proxy) };
}

export function listHosts(kubeconfig: string): string[] {
  const { server, proxyUrl = server } = endpointOf(kubeconfig);
  return [...new Set([server, proxyUrl].map((url) => new URL(url).host))];
}

/** Keeps whoever can write the Secret to the hosts that the Release names. @throws InvalidKubeconfigError. */
export function checkHosts(kubeconfig: string, hosts: readonly string[]): void {
  const { server, proxyUrl = server } = endpointOf(kubeconfig);
  for (const [field, url] of Object.entries({ server: URL.parse(server), 'proxy-url': URL.parse(proxyUrl) }))
    if (url === null || !hosts.some((host) => isAtHost(url, host)))
      throw new InvalidKubeconfigError(
        `${field} is not at one of the cluster's hosts: ${hosts.join(', ')}. To allow another, set hosts in spec.clusters`,
      );
}

export interface Confinement {
  namespaces: readonly string[];
  /** The origin at which the controller reaches its own API server. */
  readOwnOrigin(): Promise<string>;
}

const IN_CLUSTER_HOST = /^kubernetes\.default(\.svc(\.cluster\.local)?)?$/;

/**
 * Nothing would carry out the Commands of such a namespace. The account may read nothing that identifies its cluster, so
 * this cluster is not recognized under another address. @throws InvalidKubeconfigError.
 */
export async function checkServed(kubeconfig: string, namespace: string, confinement: Confinement): Promise<void> {
  if (confinement.namespaces.includes(namespace)) return;
  const { hostname, origin } = new URL(endpointOf(kubeconfig).server);
  if (IN_CLUSTER_HOST.test(hostname) || origin === (await confinement.readOwnOrigin()))
    throw new InvalidKubeconfigError(
      `it leads to this cluster, where Holdfast does not serve namespace ${namespace}. An administrator can add that to the chart value namespaces`,
    );
}

/** Leaves out the address, which can differ between replicas. */
const refuse =
  (field: string) =>
  (error: unknown): never => {
    if (!(error instanceof AddressDenied)) throw error;
    throw new InvalidKubeconfigError(
      `${field} is an address that the controller may not connect to (--hook-deny, --hook-allow, --hook-deny-endpoints)`,
    );
  };
