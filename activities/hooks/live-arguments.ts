/** Reads the canary's pods for the arguments that change between measurements. */
import { isCanaryStepRun } from '../../core/hooks/expiry.ts';
import {
  BEFORE_CANARY_LABEL,
  type Canary,
  dependsOnCanaryAge,
  type LiveArguments,
  resolveLiveArguments,
  selectsByRevision,
} from '../../core/hooks/live-arguments.ts';
import { revisionLabelValue } from '../../core/hooks/names.ts';
import { PodHistory } from '../../core/pods/history.ts';
import { toCanaryPod } from '../../core/pods/in-place/running-since.ts';
import { MAX_PREFIX_LENGTH, podNamesOf } from '../../core/protection/pod-names.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import { WORKLOAD_REVISION_LABEL } from '../../core/well-known-keys.ts';
import type { ObjectMeta } from '../../crds/kubernetes.ts';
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
    const canary = needsPods ? await readCanary(metadata, context) : { pods: [] };
    const awaitedAtMs = parseTimestampMs(metadata.creationTimestamp);
    return resolveLiveArguments(provider, args, { ...canary, awaitedAtMs }, ports.nowMs());
  } catch (error) {
    signal.throwIfAborted();
    if (!isApiError(error)) throw error;
    return { waitsFor: `the API server to list the canary's pods: ${error.message}` };
  }
}

async function readCanary(metadata: ObjectMeta, context: ProviderContext): Promise<Omit<Canary, 'awaitedAtMs'>> {
  const { ports, run, signal } = context;
  const [{ namespace }, owner] = [run, controllerOf({ metadata })];
  const revision = metadata.labels?.[WORKLOAD_REVISION_LABEL] ?? '';
  if (owner === undefined || owner.kind === 'Deployment') return readReplicaSet(revision, context);
  const { pods } = await listRevisionPods(ports, { namespace, revision, workloadUid: owner.uid }, signal);
  const { history = new PodHistory(), knownSinceMs } = ports.podHistories?.read(namespace, owner.uid) ?? {};
  // Only in a fleet do pods end all the time, and sooner if their match fails.
  const mayBeFleet = (): boolean => {
    const workload = ports.stores?.gameDeployments.in(namespace).getByUid(owner.uid);
    return workload === undefined || workload.spec.fleet !== undefined;
  };
  const isLimited = knownSinceMs !== undefined && owner.kind === 'GameDeployment' && mayBeFleet();
  return { pods: history.list(revision, pods, ports.nowMs()), ...(isLimited && { knownSinceMs }) };
}

/** No cache has the pods of Deployments, but their names begin with that of their ReplicaSet. */
async function readReplicaSet(label: string, context: ProviderContext): Promise<Omit<Canary, 'awaitedAtMs'>> {
  const { ports, run, signal } = context;
  const { namespace } = run;
  const read = async (name: string) => {
    const { pods, spec } = await listRevisionPods(ports, { namespace, revision: name }, signal);
    const pattern = name.length < MAX_PREFIX_LENGTH ? podNamesOf('ReplicaSet', { name }) : undefined;
    return spec && { pods: pods.map((pod) => toCanaryPod(pod, ports.nowMs())), pattern };
  };
  const found = await read(label);
  if (found) return found;
  // The label has only the end of a ReplicaSet's name, if that is long.
  const { items } = await ports.client.list(replicaSets, { namespace, mayBeStale: true, signal });
  const name = items.map((set) => set.metadata.name).find((each) => revisionLabelValue(each) === label);
  return (name === undefined ? undefined : await read(name)) ?? { pods: [] };
}
