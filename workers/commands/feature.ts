/** Registers the delivery of Commands. It is a leader task, because Commands must expire while Temporal is down. */
import { setTimeout as delay } from 'node:timers/promises';
import { expiresAtMs, findSurplus, isFinished, oldestFirst } from '../../core/commands/lifetime.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { Command } from '../../crds/command.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { commands } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { Feature, FeatureContext, FeaturePorts } from '../feature.ts';
import { fillOnceInstalled } from '../optional-resource.ts';
import { type AttemptPorts, attemptCommand } from './attempt.ts';
import { createRuns, type Runs } from './runs.ts';

const TARGET_INDEX = 'target';
const RETRY_MS = 1_000;
const SWEEP_INTERVAL_MS = 10_000;

type Ports = AttemptPorts & Pick<FeaturePorts, 'log'> & { store: StoreReader<Command> };

const targetKeyOf = ({ metadata, spec: { target } }: Command): string =>
  `${target.kind}/${metadata.namespace}/${target.name}`;

export function setUpCommands({ ports, caches }: FeatureContext): Feature {
  const store = caches.createStore<Command>({ indexes: { [TARGET_INDEX]: (command) => [targetKeyOf(command)] } });
  let runs: Runs | undefined;
  const watchCommands = fillOnceInstalled({ ports, caches }, commands, store);
  return {
    loops: [watchCommands],
    leaderTasks: [() => startDelivery({ ...ports, store, runs: () => runs })],
    workers({ client }) {
      runs = createRuns(client);
      return [];
    },
    controllers: () => [],
    hasWork: () => !store.list().every(isFinished),
  };
}

/** Works on all targets at once, and on the Commands of each target in order. */
function startDelivery(ports: Ports): () => void {
  const stopped = new AbortController();
  const active = new Set<string>();
  /** The targets with Commands that are to be deleted some day. A Release leaves most of its members without any. */
  const expiring = new Set<string>();
  const settle = (key: string): void => {
    active.delete(key);
    if (findSurplus(ports.store.byIndex(TARGET_INDEX, key), Number.POSITIVE_INFINITY).length > 0) expiring.add(key);
    else expiring.delete(key);
  };
  const wake = (key: string): void => {
    if (active.has(key)) return;
    active.add(key);
    void reconcile(ports, key, stopped.signal, () => settle(key));
  };
  const unsubscribe = ports.store.onChange(({ object }) => wake(targetKeyOf(object)));
  const timer = setInterval(() => expiring.forEach(wake), SWEEP_INTERVAL_MS);
  ports.store.indexKeys(TARGET_INDEX).forEach(wake);
  return () => {
    stopped.abort();
    unsubscribe();
    clearInterval(timer);
  };
}

/** Calls `onIdle` in the same tick as its last read of the cache, so that no new Command is missed. */
async function reconcile(ports: Ports, key: string, signal: AbortSignal, onIdle: () => void): Promise<void> {
  const read = (): readonly Command[] => ports.store.byIndex(TARGET_INDEX, key);
  const done = new Set<string | undefined>();
  const findPending = (): Command[] => read().filter((each) => !isFinished(each) && !done.has(each.metadata.uid));
  await deleteSurplus(ports, read());
  while (!signal.aborted && findPending().length > 0) {
    let [isBlocked, hasFailed] = [false, false];
    for (const command of oldestFirst(findPending())) {
      // A Command waits for the earlier ones, but not beyond its expiry.
      if (signal.aborted || (isBlocked && ports.nowMs() < expiresAtMs(command))) continue;
      if (await tryCommand(ports, command)) done.add(command.metadata.uid);
      else {
        hasFailed = true;
        // An expired one can no longer be sent, so it must not keep back an abort while its result is unknown.
        isBlocked ||= ports.nowMs() < expiresAtMs(command);
      }
    }
    if (hasFailed) await delay(RETRY_MS, undefined, { signal }).catch(() => undefined);
  }
  onIdle();
}

async function tryCommand(ports: Ports, { metadata: { namespace, name } }: Command): Promise<boolean> {
  try {
    await attemptCommand(ports, { namespace, name });
    return true;
  } catch (error) {
    ports.log.warn({ namespace, name, problem: formatErrorLine(error) }, 'failed to deliver a Command; retrying');
    return false;
  }
}

/** The next sweep repeats a deletion that fails. */
async function deleteSurplus(ports: Ports, all: readonly Command[]): Promise<void> {
  for (const { metadata } of findSurplus(all, ports.nowMs())) {
    await ports.client.delete(commands, metadata, { uid: metadata.uid }).catch((error: unknown) => {
      if (isApiError(error, 'notFound', 'conflict')) return;
      ports.log.warn({ name: metadata.name, problem: formatErrorLine(error) }, 'failed to delete an old Command');
    });
  }
}
