/** Reads the canary's pods for the arguments that change between measurements. */
import { HASH_LABEL } from '../../core/deployment/replica-sets.ts';
import { isCanaryStepRun } from '../../core/hooks/expiry.ts';
import {
  BEFORE_CANARY_LABEL,
  dependsOnCanaryAge,
  type LiveArguments,
  resolveLiveArguments,
  selectsByRevision,
} from '../../core/hooks/live-arguments.ts';
import { revisionLabelValue } from '../../core/hooks/names.ts';
import { POD_LABEL_ANNOTATION } from '../../core/hooks/new-hook-run.ts';
import { toCanaryPod } from '../../core/pods/in-place/running-since.ts';
import { isActive, revisionOf } from '../../core/pods/predicates.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import { WORKLOAD_REVISION_LABEL } from '../../core/well-known-keys.ts';
import type { ObjectMeta, Pod } from '../../crds/kubernetes.ts';
import type { MetricProvider } from '../../crds/provider.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { listControlled } from '../ports.ts';
import type { ProviderContext } from './providers/types.ts';

/** @throws TemplateError, or the abort reason. */
export async function readLiveArguments(provider: MetricProvider, context: ProviderContext): Promise<LiveArguments> {
  const { ports, args, begunAt, run, signal } = context;
  const { metadata } = run;
  // A Job that has begun has its arguments.
  if (begunAt !== undefined) return { args };
  if (!metadata || !isCanaryStepRun({ metadata }) || metadata.labels?.[BEFORE_CANARY_LABEL])
    return resolveLiveArguments(provider, args, undefined, ports.nowMs());
  const isDeployment = controllerOf({ metadata })?.kind === 'Deployment';
  const needsPods = dependsOnCanaryAge(provider, args) || (!isDeployment && selectsByRevision(provider));
  try {
    const found = needsPods ? await (isDeployment ? listDeploymentPods : listGamePods)(metadata, context) : [];
    const [createdAtMs, nowMs] = [parseTimestampMs(metadata.creationTimestamp), ports.nowMs()];
    const canary = found.filter(isActive).map((pod) => toCanaryPod(pod, createdAtMs, nowMs));
    return resolveLiveArguments(provider, args, canary, nowMs);
  } catch (error) {
    signal.throwIfAborted();
    if (!isApiError(error)) throw error;
    return { waitsFor: `the API server to list the canary's pods: ${error.message}` };
  }
}

function listGamePods(run: ObjectMeta, { ports: { stores } }: ProviderContext): Pod[] {
  const owner = { metadata: { namespace: run.namespace, uid: controllerOf({ metadata: run })?.uid } };
  const all = stores ? listControlled(stores.pods, owner) : [];
  return all.filter((pod) => revisionOf(pod) === run.labels?.[WORKLOAD_REVISION_LABEL]);
}

/** No cache has the pods of Deployments. Another Deployment with the same template has the same hash. */
async function listDeploymentPods(run: ObjectMeta, { ports, signal }: ProviderContext): Promise<Pod[]> {
  const labelSelector = `${HASH_LABEL}=${run.annotations?.[POD_LABEL_ANNOTATION] ?? ''}`;
  const { items } = await ports.client.list(pods, {
    namespace: run.namespace,
    labelSelector,
    mayBeStale: true,
    signal,
  });
  const revision = run.labels?.[WORKLOAD_REVISION_LABEL];
  return items.filter((pod) => revisionLabelValue(controllerOf(pod)?.name ?? '') === revision);
}
