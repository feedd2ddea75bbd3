import type { Ports } from '../../activities/ports.ts';
import { getCachedController } from '../../activities/workload/kinds.ts';
import { isFinished } from '../../core/commands/lifetime.ts';
import { type GameEnd, judgeEnd } from '../../core/pods/game-end.ts';
import { conditionOf, isActive, isTerminal, isTerminating } from '../../core/pods/predicates.ts';
import { buildUnpermittedRecord, isRecorded } from '../../core/records/build.ts';
import { explains, mayBeCalledOff, PERMIT_MS, provesRequester, settleStop } from '../../core/records/settle.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import type { AuditRecord } from '../../crds/audit-record.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { remove } from '../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { auditRecords, commands, pods } from '../../kubernetes/resource-types.ts';
import type { StoreChange, StoreReader } from '../../kubernetes/store-reader.ts';
import { findWorkload, getServer, type ServerPorts } from '../players/servers.ts';
import type { Key, Requeue } from '../reconcile-loop.ts';

const RECHECK_MS = 5_000;
const POD_INDEX = 'pod';

export const RECORD_INDEXES = { [POD_INDEX]: ({ spec }: AuditRecord): string[] => [spec.stop?.podUid ?? ''] };

export interface SettlePorts
  extends ServerPorts,
    Pick<Ports, 'client' | 'nowMs'>,
    Required<Pick<Ports, 'storeRecord'>> {
  ownNamespace: string;
  records: StoreReader<AuditRecord>;
  playersOf(pod: Pod): number | undefined;
}

/** What only the events of a pod have shown. */
interface Memory {
  ends: GameEnd[];
  /** The record for its end, in case that no permit explains it. */
  fallback?: { record: AuditRecord; seenAtMs: number };
}

export const isComplete = ({ spec: { stop } }: AuditRecord): boolean => stop === undefined || stop.end !== undefined;

/** A game that ends by itself is not stopped. */
const isStopped = (pod: Pod): boolean =>
  isTerminating(pod) || (isTerminal(pod) && conditionOf(pod, 'DisruptionTarget')?.status === 'True');

/** The shared store has only the identity of a guarded StatefulSet's pod. */
const isWhole = (pod: Pod | undefined): pod is Pod => Boolean(pod?.spec.containers.length);

/** Lasts for one term of the leader. */
export class RecordSettler {
  readonly #ports: SettlePorts;
  readonly #memories = new Map<string, Memory>();
  /** By the UID of the pod. A deleted workload can leave the cache before its pods begin to stop. */
  readonly #owners = new Map<string, WorkloadOrGuard>();

  constructor(ports: SettlePorts) {
    this.#ports = ports;
  }

  /** Pass each pod as `added` at the start. Returns whether its records need another look. */
  notePod(change: StoreChange<Pod>): boolean {
    const { object: pod, kind } = change;
    const { uid = '' } = pod.metadata;
    if (!isWhole(pod)) return false;
    const owner = this.#noteOwner(change);
    const record = (kind === 'deleted' || isStopped(pod)) && this.#buildFallback(change, owner);
    if (!record && !this.#memories.has(uid) && this.#list(uid).every(isComplete)) return false;
    const memory = this.#memories.getOrInsert(uid, { ends: [] });
    const end = judgeEnd(pod);
    if (end !== undefined && end.atMs !== memory.ends.at(-1)?.atMs) memory.ends.push(end);
    if (record) memory.fallback = { record, seenAtMs: this.#ports.nowMs() };
    return true;
  }

  #noteOwner({ object: pod, kind }: StoreChange<Pod>): WorkloadOrGuard | undefined {
    const { uid = '' } = pod.metadata;
    const owner = getCachedController(this.#ports.stores, pod) ?? this.#owners.get(uid);
    const isOwn = owner !== undefined && isControlledBy(pod, owner.metadata);
    if (isOwn && kind !== 'deleted') this.#owners.set(uid, owner);
    else this.#owners.delete(uid);
    return isOwn ? owner : undefined;
  }

  #buildFallback(change: StoreChange<Pod>, owner: WorkloadOrGuard | undefined): AuditRecord | undefined {
    const ports = this.#ports;
    const after = change.object;
    const unstopped = change.kind === 'added' && {
      ...after,
      metadata: { ...after.metadata, deletionTimestamp: undefined },
    };
    const pod = change.kind === 'modified' ? change.previous : unstopped || after;
    const workload = findWorkload(ports, pod) ?? owner;
    const server = workload && { pod, workload, nowMs: ports.nowMs() };
    return server && isRecorded(server)
      ? buildUnpermittedRecord({ ...server, count: ports.playersOf(pod) }, after)
      : undefined;
  }

  #list(podUid: string): readonly AuditRecord[] {
    return this.#ports.records.in(this.#ports.ownNamespace).byIndex(POD_INDEX, podUid);
  }

  async settle({ namespace, name, uid = '' }: Key, signal: AbortSignal): Promise<Requeue> {
    const { client } = this.#ports;
    const nowMs = this.#ports.nowMs();
    const records = this.#list(uid).toSorted((a, b) => (a.spec.stop!.time < b.spec.stop!.time ? -1 : 1));
    const stops = records.map(({ spec }) => spec.stop!);
    const cached = getServer(this.#ports, namespace, uid);
    // A pod also leaves a cache with its label, and a cache that lags must not call a stop off.
    const isCertain = isWhole(cached) && stops.every((stop) => !mayBeCalledOff(stop, cached, nowMs));
    const found = isCertain ? cached : await findObject(client, pods, { namespace, name }, { signal });
    const pod = found?.metadata.uid === uid ? found : undefined;
    const memory = this.#memories.get(uid);
    if (memory && (await this.#storeFallback(memory, pod, records, signal))) return { afterMs: RECHECK_MS };
    const ends = (memory?.ends ?? []).concat((pod && judgeEnd(pod)) ?? []);
    // In order, because the record of a stop shows what became of the one before it.
    for (const record of records.filter((each) => !isComplete(each))) {
      const { metadata, spec } = record;
      const stop = settleStop(spec.stop!, { pod, ends, stops, nowMs });
      if (stop === 'discard') {
        const { uid, resourceVersion } = metadata;
        await remove(client, auditRecords, metadata, { uid, resourceVersion, signal });
      } else if (stop === 'wait' || !(await this.#complete({ ...record, spec: { ...spec, stop } }, signal)))
        return { afterMs: RECHECK_MS };
    }
    if (this.#memories.get(uid)?.fallback === undefined) this.#memories.delete(uid);
    return undefined;
  }

  /** Returns whether the cache has yet to show the result. */
  async #storeFallback(
    memory: Memory,
    pod: Pod | undefined,
    records: AuditRecord[],
    signal: AbortSignal,
  ): Promise<boolean> {
    if (memory.fallback === undefined) return false;
    const { record, seenAtMs } = memory.fallback;
    const stored = records.find(({ metadata }) => metadata.name === record.metadata.name);
    const isNeeded = !(pod && isActive(pod)) && !(stored && explains(stored.spec.stop!, record.spec.stop!));
    if (isNeeded) await this.#ports.storeRecord(record, { isFallback: stored === undefined, signal });
    if (!isNeeded || this.#ports.nowMs() > seenAtMs + PERMIT_MS) memory.fallback = undefined;
    return isNeeded;
  }

  /** Returns false while the stop's Command is still to be checked. */
  async #complete(record: AuditRecord, signal: AbortSignal): Promise<boolean> {
    const { client } = this.#ports;
    const { metadata, spec } = record;
    const stop = spec.stop!;
    const ref = stop.command && { namespace: spec.namespace, name: stop.command };
    const command = ref && (await findObject(client, commands, ref, { signal }));
    if (command && !isFinished(command)) return false;
    const isVerified = stop.user === undefined ? undefined : Boolean(command && provesRequester(command, spec));
    // The cache may lack a later attempt of this stop, which has replaced the record.
    const { uid, resourceVersion } = metadata;
    const patch = mergePatch({ uid, resourceVersion }, { spec: { stop: { ...stop, isVerified } } });
    await client.patch(auditRecords, metadata, patch, { signal });
    return true;
  }
}
