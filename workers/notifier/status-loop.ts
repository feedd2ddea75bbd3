/** Keeps a Notifier's `Ready` condition current. It polls, because the controller may not watch Secrets. */
import { type ReceiverPorts, resolveReceiver } from '../../activities/notifier/receiver.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { planStatus } from '../../core/notifier/status.ts';
import type { Notifier } from '../../crds/notifier.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { notifiers } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { FeaturePorts } from '../feature.ts';
import type { EventWatch } from './event-watch.ts';

export interface StatusPorts extends Pick<FeaturePorts, 'client' | 'log' | 'nowMs'>, Pick<ReceiverPorts, 'agents'> {
  notifiers: StoreReader<Notifier>;
}

const READY_INTERVAL_MS = 30_000;
const NOT_READY_INTERVAL_MS = 5_000;

/** Runs until the signal aborts or the Notifier is gone. */
export async function runStatusLoop(
  ports: StatusPorts,
  uid: string,
  watch: EventWatch,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const notifier = ports.notifiers.getByUid(uid);
    if (notifier === undefined) return;
    const isReady = await syncStatus(ports, notifier, watch, signal).catch((error: unknown) => {
      const { namespace, name } = notifier.metadata;
      if (!signal.aborted)
        ports.log.warn({ namespace, name, problem: formatErrorLine(error) }, 'failed to check a Notifier; retrying');
      return false;
    });
    if (!(await pause(isReady ? READY_INTERVAL_MS : NOT_READY_INTERVAL_MS, signal))) return;
  }
}

/** Returns whether the Notifier is ready. */
async function syncStatus(
  ports: StatusPorts,
  notifier: Notifier,
  watch: EventWatch,
  signal: AbortSignal,
): Promise<boolean> {
  const { metadata } = notifier;
  const receiver = await resolveReceiver(ports, notifier, signal);
  const problem = 'reason' in receiver ? receiver : undefined;
  const status = planStatus(notifier, { problem, newestHandledAtMs: watch.newestHandledAtMs(), nowMs: ports.nowMs() });
  if (status !== undefined) {
    const patch = mergePatch({ uid: metadata.uid }, { status });
    await ports.client.patch(notifiers, metadata, patch, { subresource: 'status', signal });
  }
  return problem === undefined;
}
