/** Checks a Deployment's Services and routes as they will be after the apply. */
import { findTrafficProblem } from '../../core/deployment/traffic/problems.ts';
import { findSelectorApplier, isApplier, managedFieldsOf } from '../../core/util/managed-fields.ts';
import { type Fields, fieldsOf, itemsOf } from '../../core/util/plain-json.ts';
import { GATEWAY_GROUP } from '../../crds/api.ts';
import type { CanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { DEPLOYMENT_LABEL, type Route, type Service } from '../../crds/gateway.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { type ResourceType, routeTypes, services as serviceType } from '../../kubernetes/resource-types.ts';
import { type ClusterReader, FORBIDDEN } from './cluster-reader.ts';

export const TRAFFIC_TYPES: readonly ResourceType[] = [serviceType, ...Object.values(routeTypes)];

/** `objects` are those of the namespace after the apply. Undefined too if the user may not read them. */
export async function checkTraffic(
  reader: ClusterReader,
  deployment: Deployment,
  { traffic, steps }: CanarySettings,
  objects: readonly KubernetesObject[],
): Promise<string | undefined> {
  if (traffic === undefined || !TRAFFIC_TYPES.every((type) => reader.mayRead(type))) return undefined;
  const own = objects
    .filter(({ apiVersion, kind }) => apiVersion === 'v1' && kind === serviceType.kind)
    .filter(({ metadata }) => metadata.labels?.[DEPLOYMENT_LABEL] === deployment.metadata.name);
  const services = await Promise.all(own.map((service) => toService(reader, service)));
  const routes = objects
    .filter(({ apiVersion = '', kind = '' }) => apiVersion.startsWith(`${GATEWAY_GROUP}/`) && kind in routeTypes)
    .map(toRoute);
  const problem = findTrafficProblem(deployment, traffic, steps, { services, routes });
  return problem && `${problem.message.replace(/\.$/, '')}.`;
}

/** Nothing has validated the Services and routes of the input. */
const listOf = (value: unknown): Fields[] => itemsOf(value).map(fieldsOf);

/** Whoever applies a Service server-side gets the selector of its manifest. */
async function toService(reader: ClusterReader, object: KubernetesObject): Promise<Service> {
  const { selector, ports } = fieldsOf(fieldsOf(object).spec);
  const service = { ...object, spec: { selector, ports: listOf(ports) } } as Service;
  const live = await reader.find(serviceType, service.metadata);
  if (!selector || live === undefined || live === FORBIDDEN) return service;
  // A manifest has no UID.
  const isFromInput = service.metadata.uid === undefined;
  const entries = managedFieldsOf(live);
  const applier = findSelectorApplier(entries) ?? (isFromInput ? entries.find(isApplier) : undefined);
  return { ...service, selectorApplier: applier?.manager };
}

function toRoute(object: KubernetesObject): Route {
  const { parentRefs, rules } = fieldsOf(fieldsOf(object).spec);
  const backends = listOf(rules).map((rule) => ({ backendRefs: listOf(rule.backendRefs) }));
  const status = object.metadata.uid === undefined ? undefined : (object as Route).status;
  return { ...object, spec: { parentRefs: listOf(parentRefs), rules: backends }, status } as KubernetesObject as Route;
}
