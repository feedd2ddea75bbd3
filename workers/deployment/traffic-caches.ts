/** The caches of Services and routes. A cluster may lack the Gateway API, and an older installation the permissions. */
import { DEPLOYMENT_INDEX, type DeploymentPorts, deploymentKeyOf } from '../../activities/deployment/ports.ts';
import { isOwnEntry } from '../../activities/deployment/traffic.ts';
import { NAMESPACE_INDEX, namespaceIndex } from '../../activities/ports.ts';
import { findSelectorApplier, managedFieldsOf } from '../../core/util/managed-fields.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { DEPLOYMENT_LABEL, type Ownership, type Route, type Service } from '../../crds/gateway.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { type ResourceType, routeTypes, services } from '../../kubernetes/resource-types.ts';
import type { ObjectStore } from '../../kubernetes/store.ts';
import type { FeatureContext } from '../feature.ts';
import { isMissing, waitUntilInstalled } from '../optional-resource.ts';

/** The store drops `managedFields` afterwards. */
function readOwnership(object: Service | Route): Ownership {
  const entries = managedFieldsOf(object);
  const applier = findSelectorApplier(entries);
  return {
    ...(entries.some(isOwnEntry) && { hasOwnEntry: true }),
    ...(applier && { selectorApplier: applier.manager }),
  };
}

const trimService = (service: Service): Service => ({
  ...service,
  ...readOwnership(service),
  spec: { selector: service.spec?.selector, ports: service.spec?.ports?.map(({ port }) => ({ port })) },
});

/** Most routes of a cluster have nothing to do with Holdfast, so their matches and filters are dropped. */
const trimRoute =
  (kind: Route['kind']) =>
  (route: Route): Route => ({
    ...route,
    ...readOwnership(route),
    kind,
    spec: { parentRefs: route.spec?.parentRefs, rules: route.spec?.rules?.map(({ backendRefs }) => ({ backendRefs })) },
  });

interface TrafficCaches {
  stores: Pick<DeploymentPorts, 'services' | 'routes'>;
  /** Fill the stores of the resources that are installed later. */
  loops: ((signal: AbortSignal) => Promise<void>)[];
}

/** Fills the stores at once if it can, so that a starting controller does not take a rollout's route for missing. */
export async function watchTraffic({ ports, caches, signal }: FeatureContext): Promise<TrafficCaches> {
  const loops: TrafficCaches['loops'] = [];
  const watch = async <T extends KubernetesObject>(type: ResourceType<T>, store: ObjectStore<T>, selector?: string) => {
    const fill = (): void => caches.fill(type, store, selector);
    if (await isMissing(ports.client, type, signal))
      loops.push((stop) => waitUntilInstalled(ports, type, stop).then(fill, () => undefined));
    else fill();
    return store;
  };
  const watchRoutes = (kind: Route['kind']) =>
    watch(routeTypes[kind], caches.createStore<Route>({ indexes: namespaceIndex, trim: trimRoute(kind) }));
  const indexes = { ...namespaceIndex, [DEPLOYMENT_INDEX]: (service: Service) => [deploymentKeyOf(service)] };
  const stores = {
    services: await watch(services, caches.createStore<Service>({ indexes, trim: trimService }), DEPLOYMENT_LABEL),
    routes: { HTTPRoute: await watchRoutes('HTTPRoute'), GRPCRoute: await watchRoutes('GRPCRoute') },
  };
  return { stores, loops };
}

/** Calls `listener` for each Deployment that a change of a Service or route may concern. */
export function onTrafficChange(ports: DeploymentPorts, listener: (deployment: Deployment) => void): Unsubscribe[] {
  const notify = (changed: readonly Service[]): void => {
    for (const { metadata } of changed) {
      const deployment = ports.deployments.get({
        namespace: metadata.namespace,
        name: metadata.labels?.[DEPLOYMENT_LABEL] ?? '',
      });
      if (deployment !== undefined) listener(deployment);
    }
  };
  const servicesOf = ({ metadata, spec }: Route): Service[] => {
    const names = new Set(spec?.rules?.flatMap(({ backendRefs = [] }) => backendRefs.map(({ name }) => name)));
    return ports.services
      .byIndex(NAMESPACE_INDEX, metadata.namespace ?? '')
      .filter((each) => names.has(each.metadata.name));
  };
  return [
    ports.services.onChange((change) =>
      notify(change.kind === 'modified' ? [change.previous, change.object] : [change.object]),
    ),
    ...Object.values(ports.routes).map((store) =>
      store.onChange((change) =>
        notify((change.kind === 'modified' ? [change.previous, change.object] : [change.object]).flatMap(servicesOf)),
      ),
    ),
  ];
}
