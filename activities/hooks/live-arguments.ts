/** Reads the canary's pods for the arguments that change between measurements. */
import { isCanaryStepRun } from '../../core/hooks/expiry.ts';
import {
  BEFORE_CANARY_LABEL,
  dependsOnCanaryAge,
  type LiveArguments,
  resolveLiveArguments,
  selectsByRevision,
} from '../../core/hooks/live-arguments.ts';
import { revisionLabelValue } from '../../core/hooks/names.ts';
import { toCanaryPod } from '../../core/pods/in-place/running-since.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import { WORKLOAD_REVISION_LABEL } from '../../core/well-known-keys.ts';
import type { ObjectMeta, Pod } from '../../crds/kubernetes.ts';
import type { MetricProvider } from '../../crds/provider.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { replicaSets } from '../../kubernetes/resource-types.ts';
import { listRevisionPods } from '../rollout/revision-pods.ts';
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
    const found = needsPods ? await listCanaryPods(metadata, context) : [];
    const [createdAtMs, nowMs] = [parseTimestampMs(metadata.creationTimestamp), ports.nowMs()];
    const canary = found.filter(isActive).map((pod) => toCanaryPod(pod, createdAtMs, nowMs));
    return resolveLiveArguments(provider, args, canary, nowMs);
  } catch (error) {
    signal.throwIfAborted();
    if (!isApiError(error)) throw error;
    return { waitsFor: `the API server to list the canary's pods: ${error.message}` };
  }
}

async function listCanaryPods(metadata: ObjectMeta, { ports, run, signal }: ProviderContext): Promise<Pod[]> {
  const [{ namespace }, owner] = [run, controllerOf({ metadata })];
  const workloadUid = owner?.kind === 'Deployment' ? undefined : owner?.uid;
  const list = (revision: string) => listRevisionPods(ports, { namespace, revision, workloadUid }, signal);
  const label = metadata.labels?.[WORKLOAD_REVISION_LABEL] ?? '';
  const { pods, spec } = await list(label);
  if (workloadUid || spec) return pods;
  // The label has only the end of a ReplicaSet's name, if that is long.
  const { items } = await ports.client.list(replicaSets, { namespace, mayBeStale: true, signal });
  const name = items.map((set) => set.metadata.name).find((each) => revisionLabelValue(each) === label);
  return name === undefined ? [] : (await list(name)).pods;
}
