/** Announces the time that is left before `spec.players.maxWaitSeconds` stops a server. No stop waits for this. */

import { listControlled, type RecorderPorts } from '../../activities/ports.ts';
import {
  type Announcement,
  buildCountdownRun,
  describeCountdown,
  planCountdown,
  recordAnnouncement,
  type WaitingServer,
} from '../../core/admission/countdown.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { preconditions } from '../../core/pods/in-place/patches.ts';
import { hasMarkAnnotation } from '../../core/pods/marks.ts';
import { isApiError, isApiServerOutage } from '../../kubernetes/errors.ts';
import { recordEvent, recordWarning } from '../../kubernetes/event-recorder.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { hookRuns, pods } from '../../kubernetes/resource-types.ts';
import { listWaitingRuns } from '../hooks/stop-runs.ts';
import type { Requeue } from '../reconcile-loop.ts';
import type { CachedServer, Duty } from './loop.ts';

/** How soon an edit of the workload takes effect. */
const RECHECK_MS = 5_000;
const ACTION = 'Countdown';

type Ports = Pick<RecorderPorts, 'client' | 'recorder' | 'stores' | 'nowMs'>;

export const announceStops = (ports: Ports): Duty => ({
  failureMessage: 'failed to announce the stop of a server; retrying',
  concurrency: 16,
  isUrgent: true,
  hasWork: (server) => findWait(ports, server) !== undefined,
  perform: (server, signal) => announce(ports, findWait(ports, server)!, signal),
});

/** Undefined unless a run precedes the stop of a server that has a countdown. */
function findWait({ stores }: Ports, { pod, workload, node }: CachedServer): WaitingServer | undefined {
  if (!workload?.spec?.players?.countdown) return undefined;
  // The names of the runs are hashes, which a settled server need not pay for.
  if (!hasMarkAnnotation(pod) && listControlled(stores.hookRuns, pod).length === 0) return undefined;
  const runs = listWaitingRuns(stores, pod, workload);
  return runs.length > 0 ? { pod, workload, node, runs } : undefined;
}

/** The run's name makes its creation safe to repeat, and the patch's preconditions allow only one event. */
async function announce(ports: Ports, server: WaitingServer, signal: AbortSignal): Promise<Requeue> {
  const { client, recorder } = ports;
  const { pod, workload } = server;
  const { announcement, nextInMs } = planCountdown(server, ports.nowMs());
  if (announcement === undefined) return { afterMs: Math.min(nextInMs, RECHECK_MS) };
  const problem = await startHook(ports, server, announcement, signal);
  const metadata = { annotations: recordAnnouncement(announcement) };
  await client.patch(pods, pod.metadata, mergePatch(preconditions(pod), { metadata }), { signal });
  recordEvent(recorder, workload, ACTION, { type: 'Normal', ...describeCountdown(pod, announcement) });
  if (problem !== undefined) {
    const message = `spec.players.countdown.hook cannot run for pod ${pod.metadata.name}: ${problem}`;
    recordWarning(recorder, workload, ACTION, { reason: 'CountdownHookFailed', message });
  }
  return { afterMs: Math.min(nextInMs, RECHECK_MS) };
}

/** Returns why the hook cannot run. */
async function startHook(
  { client, stores }: Ports,
  { pod, workload }: WaitingServer,
  announcement: Announcement,
  signal: AbortSignal,
): Promise<string | undefined> {
  const hook = workload.spec.players?.countdown?.hook;
  if (hook === undefined) return undefined;
  const template = stores.hookTemplates.get({ namespace: pod.metadata.namespace, name: hook.templateName });
  const run = buildCountdownRun(pod, hook, template, announcement);
  if (typeof run === 'string') return run;
  try {
    await client.create(hookRuns, run, { signal });
    return undefined;
  } catch (error) {
    if (signal.aborted || isApiServerOutage(error)) throw error;
    return isApiError(error, 'alreadyExists') ? undefined : formatErrorLine(error);
  }
}
