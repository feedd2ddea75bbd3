/**
 * Records the Warnings of `listTrafficWarnings`. A watch would have to carry every Service and pod of the cluster, so the
 * leader lists those of one namespace when a Deployment gets `traffic` or a new template.
 */
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import { listControlled } from '../../activities/ports.ts';
import { readRecord } from '../../core/deployment/rollout-record.ts';
import { listTrafficWarnings } from '../../core/deployment/traffic/warnings.ts';
import { equalTemplates } from '../../core/pods/normalize-template.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { readCanarySettings, type TrafficSettings } from '../../crds/canary-annotation.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import {
  autoscalers,
  podDisruptionBudgets,
  pods,
  type ResourceType,
  services,
} from '../../kubernetes/resource-types.ts';
import { startLoop } from '../reconcile-loop.ts';

type Ports = Pick<DeploymentPorts, 'client' | 'recorder' | 'log' | 'nowMs' | 'deployments' | 'replicaSets'>;

/** An apply may create or label the other objects after the Deployment. */
const APPLY_MS = 2_000;

function trafficOf(deployment: Deployment): TrafficSettings | undefined {
  const settings = readCanarySettings(deployment);
  return typeof settings === 'object' ? settings.traffic : undefined;
}

/** A Deployment also gets a new generation when its annotations change. */
const isNews = (deployment: Deployment, previous: Deployment | undefined): boolean =>
  deployment.metadata.generation !== previous?.metadata.generation &&
  trafficOf(deployment) !== undefined &&
  (previous === undefined ||
    trafficOf(previous) === undefined ||
    !equalTemplates(previous.spec.template, deployment.spec.template));

/** A new leader skips the Deployments that are at rest. They are checked at their next template. */
const isChanging = (deployment: Deployment): boolean =>
  trafficOf(deployment) !== undefined &&
  (deployment.status?.observedGeneration !== deployment.metadata.generation || readRecord(deployment) !== undefined);

/** Returns the function that stops it. */
export function startTrafficWarnings(ports: Ports): () => void {
  /** By UID. */
  const dueAtMs = new Map<string | undefined, number>();
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to check the objects beside a Deployment with traffic weights',
    concurrency: 1,
    list: () => ports.deployments.list().flatMap((each) => (isChanging(each) ? each.metadata : [])),
    watch: ({ add }) => [
      ports.deployments.onChange((change) => {
        const previous = change.kind === 'modified' ? change.previous : undefined;
        if (change.kind === 'deleted' || !isNews(change.object, previous)) return;
        dueAtMs.set(change.object.metadata.uid, ports.nowMs() + APPLY_MS);
        add(change.object.metadata);
      }),
    ],
    async reconcile({ namespace, uid }, signal) {
      const afterMs = (dueAtMs.get(uid) ?? 0) - ports.nowMs();
      if (afterMs > 0) return { afterMs };
      dueAtMs.delete(uid);
      const deployment = ports.deployments.in(namespace).getByUid(uid);
      if (deployment !== undefined) await warn(ports, deployment, signal);
      return undefined;
    },
  });
}

async function warn(ports: Ports, deployment: Deployment, signal: AbortSignal): Promise<void> {
  const traffic = trafficOf(deployment);
  if (traffic === undefined) return;
  const { namespace } = deployment.metadata;
  const list = async <T extends KubernetesObject>(type: ResourceType<T>, labelSelector?: string): Promise<T[]> =>
    (await ports.client.list(type, { namespace, labelSelector, mayBeStale: true, signal })).items;
  const warnings = listTrafficWarnings(deployment, traffic, {
    services: await list(services),
    budgets: await list(podDisruptionBudgets),
    autoscalers: await list(autoscalers),
    pods: await list(pods, formatLabelSelector(deployment.spec.selector)),
    replicaSets: listControlled(ports.replicaSets, deployment),
  });
  for (const warning of warnings) recordWarning(ports.recorder, deployment, 'Sync', warning);
}
