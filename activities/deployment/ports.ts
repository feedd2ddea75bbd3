/** The dependencies of the Deployment activities, and the planner's input from their caches. */

import type { DeploymentMode } from '../../core/deployment/forms.ts';
import { readRecord } from '../../core/deployment/rollout-record.ts';
import { scalesDeployment } from '../../core/deployment/traffic/autoscaler.ts';
import type { DeploymentInput } from '../../core/deployment/types.ts';
import type { Autoscaler } from '../../crds/autoscaler.ts';
import { readCanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import { DEPLOYMENT_LABEL, type DisruptionBudget, type Route, type Service } from '../../crds/gateway.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { Freshness, StoreReader } from '../../kubernetes/store-reader.ts';
import { listControlled, ORPHAN_INDEX, type RecorderPorts } from '../ports.ts';

export interface DeploymentPorts extends Pick<RecorderPorts, 'client' | 'recorder' | 'log' | 'nowMs'> {
  mode: DeploymentMode;
  deployments: StoreReader<Deployment>;
  replicaSets: StoreReader<ReplicaSet>;
  imageLoaders: StoreReader<ImageLoader>;
  hookRuns: StoreReader<HookRun>;
  /** Only those with `DEPLOYMENT_LABEL`. */
  services: StoreReader<Service>;
  /** Only those with `DEPLOYMENT_LABEL`. */
  budgets: StoreReader<DisruptionBudget>;
  autoscalers: StoreReader<Autoscaler>;
  /** Each stays unsynced until its CRD is installed. */
  routes: Record<Route['kind'], StoreReader<Route>>;
  /** In replace mode, whether the native controller is running too. Always `stopped` in opt-in mode. */
  nativeController(): 'unknown' | 'running' | 'stopped';
  /** In opt-in mode, whether the admission policy that holds back the native controller is missing. */
  isUnguarded(): boolean;
}

/** Indexes Services, budgets and autoscalers by the name of their Deployment. */
export const DEPLOYMENT_INDEX = 'deployment';

export const labeledIndex = {
  [DEPLOYMENT_INDEX]: ({ metadata }: Service | DisruptionBudget): string[] => [
    metadata.labels?.[DEPLOYMENT_LABEL] ?? '',
  ],
};

export const autoscalerIndex = {
  [DEPLOYMENT_INDEX]: (autoscaler: Autoscaler): string[] => {
    const name = autoscaler.spec?.scaleTargetRef?.name ?? '';
    return scalesDeployment(autoscaler, name) ? [name] : [];
  },
};

const listNaming = <T extends KubernetesObject>(store: StoreReader<T>, { metadata }: Deployment): readonly T[] =>
  store.in(metadata.namespace).byIndex(DEPLOYMENT_INDEX, metadata.name);

export const cachedServicesOf = ({ services }: DeploymentPorts, deployment: Deployment): readonly Service[] =>
  listNaming(services, deployment);

export const cachedBudgetsOf = ({ budgets }: DeploymentPorts, deployment: Deployment): readonly DisruptionBudget[] =>
  listNaming(budgets, deployment);

export const hasLabeledObjects = (ports: DeploymentPorts, deployment: Deployment): boolean =>
  cachedServicesOf(ports, deployment).length > 0 || cachedBudgetsOf(ports, deployment).length > 0;

export const usesTraffic = (ports: DeploymentPorts, deployment: Deployment): boolean =>
  hasLabeledObjects(ports, deployment) || readRecord(deployment)?.traffic !== undefined;

/** Empty without traffic weights, so that other routes in the namespace cost such a Deployment nothing. */
export const routeStoresOf = (ports: DeploymentPorts, deployment: Deployment): StoreReader<Route>[] =>
  usesTraffic(ports, deployment) ? Object.values(ports.routes) : [];

const isStale = (store: Freshness): boolean => store.isSynced && !store.isFresh();

export function readCachedInput(ports: DeploymentPorts, deployment: Deployment): DeploymentInput {
  const { namespace } = deployment.metadata;
  const { replicaSets } = ports;
  const services = cachedServicesOf(ports, deployment);
  const routeStores = routeStoresOf(ports, deployment);
  return {
    mode: ports.mode,
    deployment,
    settings: readCanarySettings(deployment),
    replicaSets: [...listControlled(replicaSets, deployment), ...replicaSets.in(namespace).byIndex(ORPHAN_INDEX)],
    imageLoaders: listControlled(ports.imageLoaders, deployment),
    hookRuns: listControlled(ports.hookRuns, deployment),
    services,
    budgets: cachedBudgetsOf(ports, deployment),
    autoscalers: usesTraffic(ports, deployment) ? listNaming(ports.autoscalers, deployment) : [],
    routes: routeStores.flatMap((store) => store.in(namespace).list()),
    areRoutesStale: routeStores.some((store) => isStale(store.in(namespace))),
    nowMs: ports.nowMs(),
    isUnguarded: ports.isUnguarded(),
  };
}

export function areCachesFresh(ports: DeploymentPorts, deployment: Deployment): boolean {
  const { deployments, replicaSets, imageLoaders, services } = ports;
  const { namespace } = deployment.metadata;
  const lacksServices = isStale(services.in(namespace)) && usesTraffic(ports, deployment);
  return [deployments, replicaSets, imageLoaders].every((store) => store.in(namespace).isFresh()) && !lacksServices;
}
