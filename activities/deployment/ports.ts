/** The dependencies of the Deployment activities, and the planner's input from their caches. */

import { type DeploymentMode, type Form, formOf } from '../../core/deployment/forms.ts';
import { readRecord } from '../../core/deployment/rollout-record.ts';
import { scalesDeployment } from '../../core/deployment/traffic/autoscaler.ts';
import type { DeploymentInput } from '../../core/deployment/types.ts';
import type { Autoscaler } from '../../crds/autoscaler.ts';
import { readCanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import { DEPLOYMENT_LABEL, type DisruptionBudget, type Route, type Service } from '../../crds/gateway.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { CONTROLLER_INDEX, NAMESPACE_INDEX, ORPHAN_INDEX, type RecorderPorts } from '../ports.ts';

export interface DeploymentPorts extends Pick<RecorderPorts, 'client' | 'recorder' | 'log' | 'nowMs'> {
  mode: DeploymentMode;
  deployments: StoreReader<Deployment>;
  replicaSets: StoreReader<ReplicaSet>;
  imageLoaders: StoreReader<ImageLoader>;
  hookRuns: StoreReader<HookRun>;
  /** Only those with `DEPLOYMENT_LABEL`. This store and the next three stay unsynced until their resource can be listed. */
  services: StoreReader<Service>;
  /** Only those with `DEPLOYMENT_LABEL`. */
  budgets: StoreReader<DisruptionBudget>;
  autoscalers: StoreReader<Autoscaler>;
  routes: Record<Route['kind'], StoreReader<Route>>;
  /** In replace mode, whether the native controller is running too. Always `stopped` in opt-in mode. */
  nativeController(): 'unknown' | 'running' | 'stopped';
  /** Whether the admission policy that this form needs is missing. */
  isUnguarded(form: Form | undefined): boolean;
}

/** Indexes Services, budgets and autoscalers by the namespace and name of their Deployment. */
export const DEPLOYMENT_INDEX = 'deployment';

export const keyOf = ({ metadata }: Deployment): string => `${metadata.namespace}/${metadata.name}`;

export const labeledIndex = {
  [DEPLOYMENT_INDEX]: ({ metadata }: Service | DisruptionBudget): string[] => [
    `${metadata.namespace}/${metadata.labels?.[DEPLOYMENT_LABEL]}`,
  ],
};

export const autoscalerIndex = {
  [DEPLOYMENT_INDEX]: (autoscaler: Autoscaler): string[] => {
    const name = autoscaler.spec?.scaleTargetRef?.name ?? '';
    return scalesDeployment(autoscaler, name) ? [`${autoscaler.metadata.namespace}/${name}`] : [];
  },
};

export const cachedServicesOf = ({ services }: DeploymentPorts, deployment: Deployment): readonly Service[] =>
  services.byIndex(DEPLOYMENT_INDEX, keyOf(deployment));

export const cachedBudgetsOf = ({ budgets }: DeploymentPorts, deployment: Deployment): readonly DisruptionBudget[] =>
  budgets.byIndex(DEPLOYMENT_INDEX, keyOf(deployment));

export const hasLabeledObjects = (ports: DeploymentPorts, deployment: Deployment): boolean =>
  cachedServicesOf(ports, deployment).length > 0 || cachedBudgetsOf(ports, deployment).length > 0;

export const usesTraffic = (ports: DeploymentPorts, deployment: Deployment): boolean =>
  hasLabeledObjects(ports, deployment) || readRecord(deployment)?.traffic !== undefined;

/** Empty without traffic weights, so that other routes in the namespace cost such a Deployment nothing. */
export const routeStoresOf = (ports: DeploymentPorts, deployment: Deployment): StoreReader<Route>[] =>
  usesTraffic(ports, deployment) ? Object.values(ports.routes) : [];

const isStale = (store: StoreReader<Service> | StoreReader<Route>): boolean => store.isSynced && !store.isFresh();

export function readCachedInput(ports: DeploymentPorts, deployment: Deployment): DeploymentInput {
  const { uid = '', namespace = '' } = deployment.metadata;
  const { replicaSets } = ports;
  const services = cachedServicesOf(ports, deployment);
  const routeStores = routeStoresOf(ports, deployment);
  return {
    mode: ports.mode,
    deployment,
    settings: readCanarySettings(deployment),
    replicaSets: [...replicaSets.byIndex(CONTROLLER_INDEX, uid), ...replicaSets.byIndex(ORPHAN_INDEX, namespace)],
    imageLoaders: ports.imageLoaders.byIndex(CONTROLLER_INDEX, uid),
    hookRuns: ports.hookRuns.byIndex(CONTROLLER_INDEX, uid),
    services,
    budgets: cachedBudgetsOf(ports, deployment),
    autoscalers: usesTraffic(ports, deployment) ? ports.autoscalers.byIndex(DEPLOYMENT_INDEX, keyOf(deployment)) : [],
    routes: routeStores.flatMap((store) => store.byIndex(NAMESPACE_INDEX, namespace)),
    areRoutesStale: routeStores.some(isStale),
    nowMs: ports.nowMs(),
    isUnguarded: ports.isUnguarded(formOf(deployment, ports.mode)),
  };
}

export function areCachesFresh(ports: DeploymentPorts, deployment: Deployment): boolean {
  const { deployments, replicaSets, imageLoaders, services } = ports;
  const lacksServices = isStale(services) && usesTraffic(ports, deployment);
  return [deployments, replicaSets, imageLoaders].every((store) => store.isFresh()) && !lacksServices;
}
