/**
 * Answers the Commands with the verb `audit`. One loop admits, refuses and deletes them, so that a refusal never waits
 * for a read. Another reads the pages. Other Commands share neither, and in both the namespaces take turns.
 */
import type { Client } from '@temporalio/client';
import { expiresAtMs, isFinished, NOT_VERIFIED, oldestFirst } from '../../core/commands/lifetime.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { Command, CommandStatus } from '../../crds/command.ts';
import { remove } from '../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { commands, namespaces } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { readPolicyGap } from '../commands/authorize.ts';
import type { FeaturePorts } from '../feature.ts';
import { type Key, type Reconciler, type Requeue, startLoop } from '../reconcile-loop.ts';
import { readPage } from './page.ts';
import { createAuditSource } from './temporal-source.ts';

const MAX_WAITING_PER_NAMESPACE = 4;
const CONCURRENT_NAMESPACES = 2;
const READ_TIMEOUT_MS = 10_000;
/** After a page, its namespace waits as long as the page took, and at least this long. That also limits the stored pages. */
const MIN_REST_MS = 1_000;
/** Senders may not delete Commands, and poll twice a second. */
const KEPT_MS = 10_000;
const WRITES_PER_TURN = 20;
const SWEEP_INTERVAL_MS = 1_000;

interface AuditPorts extends Pick<FeaturePorts, 'client' | 'log' | 'nowMs'> {
  store: StoreReader<Command>;
  /** Undefined until this process has reached Temporal. */
  temporal(): Client | undefined;
}

export const isAudit = ({ spec }: Command): boolean => spec.audit !== undefined;

const isAdmitted = ({ status }: Command): boolean => status?.phase === 'Pending';
const keyOf = ({ metadata: { namespace = '' } }: Command): Key => ({ namespace, name: namespace });
const rejected = (reason: string, message: string): CommandStatus => ({ phase: 'Rejected', reason, message });

const TOO_MANY = rejected(
  'TooManyAudits',
  `${MAX_WAITING_PER_NAMESPACE} audits of this namespace are waiting already: repeat this one when they have ended`,
);

export function startAudits(ports: AuditPorts): () => void {
  const { store, log } = ports;
  const restsUntil = new Map<string, number>();
  const loop: Omit<Reconciler, 'reconcile'> = {
    ...{ log, failureMessage: 'failed to answer an audit; retrying', concurrency: CONCURRENT_NAMESPACES },
    list: () => store.list().filter(isAudit).map(keyOf),
    watch: ({ add }) => [store.onChange(({ object }) => isAudit(object) && add(keyOf(object)))],
  };
  // A finalizer can keep a deleted one.
  const auditsOf = (namespace: string): Command[] =>
    store
      .in(namespace)
      .list()
      .filter((each) => isAudit(each) && each.metadata.deletionTimestamp === undefined);
  const stops = [
    startLoop({ ...loop, reconcile: ({ name }, signal) => admitAndSweep(ports, auditsOf(name), signal) }),
    startLoop({
      ...loop,
      async reconcile({ name }, signal) {
        const startMs = performance.now();
        const restMs = (restsUntil.get(name) ?? 0) - startMs;
        if (restMs > 0) return { afterMs: restMs };
        restsUntil.delete(name);
        const [command] = oldestFirst(auditsOf(name).filter(isAdmitted));
        if (command === undefined) return undefined;
        const status = await answer(ports, command, signal);
        const afterMs = Math.max(MIN_REST_MS, performance.now() - startMs);
        restsUntil.set(name, performance.now() + afterMs);
        await writeStatus(ports, command, status, signal);
        return { afterMs };
      },
    }),
  ];
  return () => {
    for (const stop of stops) stop();
  };
}

async function admitAndSweep(ports: AuditPorts, audits: Command[], signal: AbortSignal): Promise<Requeue> {
  let waiting = audits.filter(isAdmitted).length;
  for (const command of audits.filter(({ status }) => status?.phase === undefined).slice(0, WRITES_PER_TURN)) {
    const status = waiting < MAX_WAITING_PER_NAMESPACE ? await admit(ports, command) : TOO_MANY;
    await writeStatus(ports, command, status, signal);
    if (status.phase === 'Pending') waiting += 1;
  }
  const isOld = ({ status }: Command): boolean => ports.nowMs() - Date.parse(status?.completionTime ?? '') >= KEPT_MS;
  for (const { metadata } of audits.filter(isFinished).filter(isOld).slice(0, WRITES_PER_TURN))
    await remove(ports.client, commands, metadata, { uid: metadata.uid, signal });
  return audits.length > 0 ? { afterMs: SWEEP_INTERVAL_MS } : undefined;
}

async function admit({ client }: AuditPorts, command: Command): Promise<CommandStatus> {
  const gap = await readPolicyGap(client, command);
  return gap === undefined ? { phase: 'Pending' } : rejected(NOT_VERIFIED, gap);
}

/** No failure is retried, because the sender can repeat an audit without harm. */
async function answer(ports: AuditPorts, command: Command, signal: AbortSignal): Promise<CommandStatus> {
  if (ports.nowMs() >= expiresAtMs(command))
    return { phase: 'Expired', reason: 'NotDelivered', message: 'The audit expired before its turn: repeat it' };
  const temporal = ports.temporal();
  if (temporal === undefined) return rejected('Refused', 'The controller has not reached Temporal yet');
  const timeout = AbortSignal.any([signal, AbortSignal.timeout(READ_TIMEOUT_MS)]);
  try {
    const { metadata } = await ports.client.get(namespaces, { name: keyOf(command).name }, { signal: timeout });
    const namespace = { name: metadata.name, createdMs: Date.parse(metadata.creationTimestamp ?? '') };
    const page = await readPage(createAuditSource(temporal, timeout), namespace, command.spec.audit ?? {}, timeout);
    return { phase: 'Applied', page: JSON.stringify(page) };
  } catch (error) {
    return rejected('Refused', formatErrorLine(error).slice(0, 1024));
  }
}

async function writeStatus(
  { client, nowMs }: AuditPorts,
  { metadata }: Command,
  status: CommandStatus,
  signal: AbortSignal,
): Promise<void> {
  const { uid, resourceVersion } = metadata;
  const completionTime = status.phase === 'Pending' ? undefined : new Date(nowMs()).toISOString();
  const patch = mergePatch({ uid, resourceVersion }, { status: { ...status, completionTime } });
  await client.patch(commands, metadata, patch, { subresource: 'status', signal });
}
