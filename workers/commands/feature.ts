import type { Client } from '@temporalio/client';
import { createSenderActivities } from '../../activities/commands/verify-sender.ts';
import { expiresAtMs, findSurplus, isFinished, listOldRevisions, oldestFirst } from '../../core/commands/lifetime.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { Command } from '../../crds/command.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { commands, controllerRevisions, type ResourceType, replicaSets } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { isAudit, startAudits } from '../audit/task.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import type { Feature, FeatureContext, FeaturePorts } from '../feature.ts';
import { type Key, startLoop } from '../reconcile-loop.ts';
import { onLeader } from '../tasks.ts';
import { type AttemptPorts, attemptCommand } from './attempt.ts';
import { createRuns, NotStoredError, type Runs } from './runs.ts';

const TARGET_INDEX = 'target';
const SWEEP_INTERVAL_MS = 10_000;
const STATUS_RECHECK_MS = 1_000;

type Ports = AttemptPorts & Pick<FeaturePorts, 'log'> & { store: StoreReader<Command> };

const targetOf = ({ metadata: { namespace }, spec: { target } }: Command): Key => ({
  kind: target.kind,
  namespace,
  name: target.name,
});

const indexKeyOf = ({ kind, name }: Key): string => `${kind}/${name}`;

export function setUpCommands({ ports, caches }: FeatureContext): Feature {
  const store = caches.watch(commands, {
    indexes: {
      [TARGET_INDEX]: (command) => [indexKeyOf(targetOf(command))],
    },
  });
  let runs: Runs | undefined;
  let temporal: Client | undefined;
  return {
    tasks: [
      onLeader('commands', () => startDelivery({ ...ports, store, runs: () => runs })),
      onLeader('audits', () => startAudits({ ...ports, store, temporal: () => temporal })),
    ],
    workers({ client }) {
      temporal = client;
      runs = createRuns({ ...ports, temporal: client });
      const findCached = (namespace: string, uid?: string): Command | undefined => store.in(namespace).getByUid(uid);
      return [{ taskQueue: WORKFLOW_QUEUE, activities: createSenderActivities({ ...ports, findCached }) }];
    },
    controllers: () => [],
    hasWork: () => !store.list().every(isFinished),
  };
}

/** Works on all targets at once, and on the Commands of each target in order. */
const startDelivery = (ports: Ports): (() => void) =>
  startLoop({
    log: ports.log,
    failureMessage: 'failed to deliver a Command; retrying',
    isUrgent: true,
    list: () => ports.store.list().flatMap((command) => (isAudit(command) ? [] : targetOf(command))),
    watch: ({ add, interrupt }) => [
      ports.store.onChange((change) => {
        if (isAudit(change.object)) return;
        // A new Command may be an abort. The changes of a pending one come from its own attempt.
        if (change.kind === 'added') interrupt(targetOf(change.object));
        else if (isFinished(change.object) || hasChanged(change, isFinished)) add(targetOf(change.object));
      }),
    ],
    async reconcile(target, signal) {
      const read = (): readonly Command[] => ports.store.in(target.namespace).byIndex(TARGET_INDEX, indexKeyOf(target));
      if (await deliverPending(ports, read(), signal)) return { afterMs: STATUS_RECHECK_MS };
      const gone = await findGoneRevisions(ports, target, read(), signal);
      await deleteSurplus(ports, findSurplus(read(), ports.nowMs(), gone), signal);
      // A Release leaves most of its members without a Command that is to be deleted some day.
      return findSurplus(read(), Number.POSITIVE_INFINITY, gone).length > 0
        ? { afterMs: SWEEP_INTERVAL_MS }
        : undefined;
    },
  });

/** Returns whether a Command awaits its target's status, which is no failure. @throws if one is pending for another reason. */
async function deliverPending(ports: Ports, all: readonly Command[], signal: AbortSignal): Promise<boolean> {
  const problems: string[] = [];
  let awaitsStatus = false;
  let isBlocked = false;
  for (const command of oldestFirst(all.filter((each) => !isFinished(each)))) {
    // A Command waits for the earlier ones, but not beyond its expiry.
    if (signal.aborted || (isBlocked && ports.nowMs() < expiresAtMs(command))) continue;
    const { namespace, name } = command.metadata;
    await attemptCommand(ports, { namespace, name }).catch((error: unknown) => {
      const isTaken = error instanceof NotStoredError;
      awaitsStatus ||= isTaken;
      // It keeps back no later one.
      if (isTaken) return;
      problems.push(`${name}: ${formatErrorLine(error)}`);
      // An expired one can no longer be sent, so it must not keep back an abort while its result is unknown.
      isBlocked ||= ports.nowMs() < expiresAtMs(command);
    });
  }
  if (problems.length > 0) throw new Error(problems.join('; '));
  return awaitsStatus;
}

/** Asks the API server, because a lagging cache must not erase a record. Only a target with many Commands needs that. */
async function findGoneRevisions(
  { client }: Ports,
  { kind, namespace }: Key,
  all: readonly Command[],
  signal: AbortSignal,
): Promise<Set<string>> {
  const type: ResourceType = kind === 'Deployment' ? replicaSets : controllerRevisions;
  const names = listOldRevisions(all);
  const found = await Promise.all(names.map((name) => findObject(client, type, { namespace, name }, { signal })));
  return new Set(names.filter((_, index) => found[index] === undefined));
}

/** The next sweep repeats a deletion that fails. */
async function deleteSurplus(ports: Ports, surplus: readonly Command[], signal: AbortSignal): Promise<void> {
  for (const { metadata } of surplus) {
    await ports.client.delete(commands, metadata, { uid: metadata.uid, signal }).catch((error: unknown) => {
      if (isApiError(error, 'notFound', 'conflict', 'aborted')) return;
      ports.log.warn({ name: metadata.name, problem: formatErrorLine(error) }, 'failed to delete an old Command');
    });
  }
}
