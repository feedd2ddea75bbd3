/**
 * Finds the pods of canary Deployments that need a person. A watch would have to carry the pods of every Deployment in the
 * cluster, so the leader lists them instead, and only while some stay unready.
 */
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import { patchStatus } from '../../activities/deployment/status.ts';
import { CONTROLLER_INDEX } from '../../activities/ports.ts';
import { judgePods, listSuspectSets, withAttention } from '../../core/deployment/attention.ts';
import { conditionsOf } from '../../core/deployment/conditions.ts';
import { hasCanaryAnnotation } from '../../core/deployment/forms.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { pods } from '../../kubernetes/resource-types.ts';

const SCAN_INTERVAL_MS = 5_000;
/** The time between two checks of a Deployment doubles up to this, because a broken one can stay so for weeks. */
const MAX_INTERVAL_MS = 20_000;

interface Schedule {
  dueAtMs: number;
  intervalMs: number;
}

/** Returns the function that stops it. */
export function startPodCheck(ports: DeploymentPorts): () => void {
  const stopped = new AbortController();
  void scanRepeatedly(ports, stopped.signal);
  return () => stopped.abort();
}

async function scanRepeatedly(ports: DeploymentPorts, signal: AbortSignal): Promise<void> {
  let schedules = new Map<string | undefined, Schedule>();
  while (await pause(SCAN_INTERVAL_MS, signal)) {
    if (ports.nativeController() !== 'stopped') continue;
    const next: typeof schedules = new Map();
    for (const deployment of ports.deployments.list().filter(hasCanaryAnnotation)) {
      const { uid, namespace, name } = deployment.metadata;
      const sets = [...ports.replicaSets.byIndex(CONTROLLER_INDEX, uid ?? '')];
      if (listSuspectSets(deployment, sets).length === 0) continue;
      const schedule = schedules.get(uid);
      next.set(uid, schedule ?? { dueAtMs: 0, intervalMs: SCAN_INTERVAL_MS / 2 });
      if (schedule === undefined || ports.nowMs() < schedule.dueAtMs) continue;
      schedule.intervalMs = Math.min(MAX_INTERVAL_MS, 2 * schedule.intervalMs);
      schedule.dueAtMs = ports.nowMs() + schedule.intervalMs;
      await checkPods(ports, deployment, sets, signal).catch((error: unknown) => {
        if (signal.aborted || isApiError(error, 'conflict', 'notFound')) return;
        ports.log.warn(
          { namespace, name, problem: formatErrorLine(error) },
          'failed to check the pods of a Deployment',
        );
      });
    }
    schedules = next;
  }
}

async function checkPods(
  ports: DeploymentPorts,
  deployment: Deployment,
  sets: ReplicaSet[],
  signal: AbortSignal,
): Promise<void> {
  const { metadata, spec, status } = deployment;
  const selection = { namespace: metadata.namespace, labelSelector: formatLabelSelector(spec.selector) };
  const { items } = await ports.client.list(pods, { ...selection, mayBeStale: true, signal });
  const trouble = judgePods(deployment, sets, items, ports.nowMs());
  const { conditions, events } = withAttention(deployment, sets, trouble, ports.nowMs());
  if (canonicalJson(conditions) === canonicalJson(conditionsOf(deployment))) return;
  await patchStatus(ports, deployment, { status: { ...status, conditions } }, signal);
  for (const event of events) recordEvent(ports.recorder, deployment, 'Sync', event);
}
