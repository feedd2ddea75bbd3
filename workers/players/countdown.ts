/** The leader announces the time that is left before `spec.players.maxWaitSeconds` stops a server. No stop waits for this. */

import type { RecorderPorts } from '../../activities/ports.ts';
import {
  type Announcement,
  buildCountdownRun,
  describeCountdown,
  planCountdown,
  type WaitingServer,
} from '../../core/admission/countdown.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { preconditions } from '../../core/pods/in-place/patches.ts';
import { POD_UID_LABEL } from '../../core/well-known-keys.ts';
import { COUNTDOWN_ANNOTATION } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import { isApiError, isApiServerOutage } from '../../kubernetes/errors.ts';
import { recordEvent, recordWarning } from '../../kubernetes/event-recorder.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { hookRuns, pods } from '../../kubernetes/resource-types.ts';
import { listWaitingRuns } from '../hooks/stop-runs.ts';
import { forObjects, type Requeue, startLoop } from '../reconcile-loop.ts';
import { findWorkload, getServer, type ServerPorts } from './servers.ts';

/** How soon a player who has joined an empty server is warned, or an edit takes effect. */
const RECHECK_MS = 5_000;
const CONCURRENT_WRITES = 16;
const ACTION = 'Countdown';

type Ports = Pick<RecorderPorts, 'client' | 'recorder' | 'log' | 'nowMs'> & ServerPorts & { isStandby(): boolean };

/** Returns the function that ends the leader's term. It follows the HookRuns of stops, so a server without one costs nothing. */
export function announceStops(ports: Ports): () => void {
  const { hookRuns: runs } = ports.stores;
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to announce the stop of a server; retrying',
    concurrency: CONCURRENT_WRITES,
    isUrgent: true,
    resyncMs: RECHECK_MS,
    isEnabled: () => !ports.isStandby(),
    watch: ({ add }) => [runs.onChange(({ kind, object }) => kind === 'added' && add(object.metadata))],
    ...forObjects(
      runs,
      (run, signal) => announce(ports, findServer(ports, run)!, signal),
      (run) => findServer(ports, run) !== undefined,
    ),
  });
}

/** Undefined unless the run precedes the stop of a server that has a countdown. */
function findServer(ports: Ports, run: HookRun): WaitingServer | undefined {
  const pod = getServer(ports, run.metadata.namespace, run.metadata.labels?.[POD_UID_LABEL]);
  const workload = pod && findWorkload(ports, pod);
  if (pod === undefined || !workload?.spec?.players?.countdown) return undefined;
  const runs = listWaitingRuns(ports.stores, pod, workload);
  const node = ports.stores.nodes.get({ name: pod.spec.nodeName ?? '' });
  return runs.includes(run) ? { pod, workload, node, runs } : undefined;
}

/** The run's name makes its creation safe to repeat, and the patch's preconditions allow only one event. */
async function announce(ports: Ports, server: WaitingServer, signal: AbortSignal): Promise<Requeue> {
  const { client, recorder } = ports;
  const { pod, workload } = server;
  const { announcement, nextInMs } = planCountdown(server, ports.nowMs());
  if (announcement === undefined) return { afterMs: Math.min(nextInMs, RECHECK_MS) };
  const problem = await startHook(ports, server, announcement, signal);
  const metadata = { annotations: { [COUNTDOWN_ANNOTATION]: announcement.record } };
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
