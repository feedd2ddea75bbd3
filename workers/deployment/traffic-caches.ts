/** The caches of Services, routes, budgets and autoscalers. A cluster may lack the Gateway API. */

import { autoscalerIndex, type DeploymentPorts, labeledIndex, usesTraffic } from '../../activities/deployment/ports.ts';
import { isOwnEntry } from '../../activities/deployment/traffic-owner.ts';
import { scalesDeployment } from '../../core/deployment/traffic/autoscaler.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { shortHash } from '../../core/util/hash.ts';
import { isSelectorUnowned, managedFieldsOf } from '../../core/util/managed-fields.ts';
import { FIELD_MANAGER } from '../../crds/api.ts';
import type { Autoscaler } from '../../crds/autoscaler.ts';
import type { Deployment } from '../../crds/deployment.ts';
import {
  DEPLOYMENT_LABEL,
  type DisruptionBudget,
  type Ownership,
  type Route,
  type RouteRule,
  type Service,
} from '../../crds/gateway.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import {
  autoscalers,
  podDisruptionBudgets,
  type ResourceType,
  routeTypes,
  services,
} from '../../kubernetes/resource-types.ts';
import type { ObjectStore } from '../../kubernetes/store.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import type { FeatureContext } from '../feature.ts';
import { isMissing, waitUntilInstalled } from '../optional-resource.ts';
import { onEveryReplica, type Task } from '../tasks.ts';

/** The store drops `managedFields` afterwards. */
const readOwnership = (object: KubernetesObject): Ownership =>
  managedFieldsOf(object).some(isOwnEntry) ? { hasOwnEntry: true } : {};

const trimService = (service: Service): Service => ({
  ...service,
  ...readOwnership(service),
  ...(isSelectorUnowned(managedFieldsOf(service), FIELD_MANAGER) && { isSelectorUnowned: true }),
  spec: { selector: service.spec?.selector, ports: service.spec?.ports?.map(({ port }) => ({ port })) },
});

const trimBudget = (budget: DisruptionBudget): DisruptionBudget => ({
  ...readOwnership(budget),
  apiVersion: budget.apiVersion,
  kind: 'PodDisruptionBudget',
  metadata: budget.metadata,
  spec: { selector: budget.spec?.selector },
});

function trimAutoscaler({ apiVersion, kind, metadata, spec = {}, status = {} }: Autoscaler): Autoscaler {
  const { namespace, name, uid, resourceVersion } = metadata;
  const { scaleTargetRef, minReplicas, maxReplicas, metrics } = spec;
  return {
    apiVersion,
    kind,
    metadata: { namespace, name, uid, resourceVersion },
    spec: { scaleTargetRef, minReplicas, maxReplicas, metrics },
    status: { desiredReplicas: status.desiredReplicas, currentMetrics: status.currentMetrics },
  };
}

/** A store may trim an object twice, so a digest is kept as it is. */
const trimRule = ({ backendRefs, matches }: RouteRule): RouteRule => ({
  backendRefs,
  matches: Array.isArray(matches) ? shortHash(canonicalJson(matches)) : matches,
});

/** Most routes of a cluster have nothing to do with Holdfast, so filters are dropped, and matches become a digest. */
const trimRoute =
  (kind: Route['kind']) =>
  (route: Route): Route => ({
    ...route,
    ...readOwnership(route),
    kind,
    spec: { parentRefs: route.spec?.parentRefs, rules: route.spec?.rules?.map(trimRule) },
  });

interface TrafficCaches {
  stores: Pick<DeploymentPorts, 'services' | 'budgets' | 'autoscalers' | 'routes'>;
  /** Fill the stores of the kinds of routes that are installed later. */
  tasks: Task[];
}

/** Fills the stores at once if it can, so that a starting controller does not take a rollout's route for missing. */
export async function watchTraffic({ ports, caches, signal }: FeatureContext): Promise<TrafficCaches> {
  const tasks: Task[] = [];
  const watchRoutes = async (kind: Route['kind']): Promise<ObjectStore<Route>> => {
    const store = caches.createStore<Route>({ trim: trimRoute(kind) });
    const type = routeTypes[kind];
    const fill = (): void => caches.fill(type, store);
    if (await isMissing(ports, type, signal))
      tasks.push(
        onEveryReplica('optional-watches', (stop) => waitUntilInstalled(ports, type, stop).then(fill, () => undefined)),
      );
    else fill();
    return store;
  };
  const labeled = { indexes: labeledIndex, labelSelector: DEPLOYMENT_LABEL };
  const stores = {
    services: caches.watch<Service>(services, { ...labeled, trim: trimService }),
    budgets: caches.watch(podDisruptionBudgets as ResourceType<DisruptionBudget>, { ...labeled, trim: trimBudget }),
    autoscalers: caches.watch<Autoscaler>(autoscalers, { indexes: autoscalerIndex, trim: trimAutoscaler }),
    routes: { HTTPRoute: await watchRoutes('HTTPRoute'), GRPCRoute: await watchRoutes('GRPCRoute') },
  };
  return { stores, tasks };
}

const objectsOf = <T>(change: StoreChange<T>): T[] =>
  change.kind === 'modified' ? [change.previous, change.object] : [change.object];

/** Calls `listener` for each Deployment that a change in one of these caches may concern. */
export function onTrafficChange(ports: DeploymentPorts, listener: (deployment: Deployment) => void): Unsubscribe[] {
  const notify = (changed: readonly KubernetesObject[]): void => {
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
      .in(metadata.namespace)
      .list()
      .filter((each) => names.has(each.metadata.name));
  };
  // Every autoscaler of the cluster writes its status several times a minute.
  const notifyTarget = (autoscaler: Autoscaler): void => {
    const name = autoscaler.spec?.scaleTargetRef?.name ?? '';
    const deployment = ports.deployments.get({ namespace: autoscaler.metadata.namespace, name });
    if (deployment && scalesDeployment(autoscaler, name) && usesTraffic(ports, deployment)) listener(deployment);
  };
  return [
    ports.services.onChange((change) => notify(objectsOf(change))),
    ports.budgets.onChange((change) => notify(objectsOf(change))),
    ports.autoscalers.onChange((change) => objectsOf(change).forEach(notifyTarget)),
    ...Object.values(ports.routes).map((store) =>
      store.onChange((change) => notify(objectsOf(change).flatMap(servicesOf))),
    ),
  ];
}
