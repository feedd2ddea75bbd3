import type { Ports } from '../../activities/ports.ts';
import type { AuditRecord } from '../../crds/audit-record.ts';
import { remove } from '../../kubernetes/idempotent-writes.ts';
import { auditRecords } from '../../kubernetes/resource-types.ts';
import { forObjects, type Key, startLoop } from '../reconcile-loop.ts';

import { isComplete, RecordSettler, type SettlePorts } from './settle.ts';

export interface RecordPorts extends SettlePorts, Pick<Ports, 'log'> {
  /** Does nothing if Temporal has this record. @throws if that is not known. */
  deliver(record: AuditRecord): Promise<void>;
}

const podKeyOf = ({ spec }: AuditRecord): Key => ({
  namespace: spec.namespace,
  name: spec.pod ?? '',
  uid: spec.stop?.podUid,
});

/** Returns the function that ends the leader's term. */
export function keepRecords(ports: RecordPorts): () => void {
  const { stores, guardStores, records, log } = ports;
  const settler = new RecordSettler(ports);
  const podStores = guardStores ? [stores.pods, guardStores.pods] : [stores.pods];
  const stopSettling = startLoop<Key>({
    log,
    failureMessage: 'failed to complete the record of a stop; retrying',
    concurrency: 8,
    list: () => [
      ...podStores
        .flatMap((store) => store.list())
        .flatMap((object) => (settler.notePod({ kind: 'added', object }) ? object.metadata : [])),
      ...records.list().flatMap((record) => (isComplete(record) ? [] : podKeyOf(record))),
    ],
    watch: ({ add }) => [
      records.onChange(({ kind, object }) => kind === 'deleted' || isComplete(object) || add(podKeyOf(object))),
      ...podStores.map((store) => store.onChange((change) => settler.notePod(change) && add(change.object.metadata))),
    ],
    reconcile: (key, signal) => settler.settle(key, signal),
  });
  const stopDelivering = startLoop({
    log,
    failureMessage: 'failed to add a record to the audit; retrying',
    concurrency: 2,
    watch: ({ add }) => [records.onChange(({ object }) => add(object.metadata))],
    ...forObjects(records, (record, signal) => deliverRecord(ports, record, signal), isComplete),
  });
  return () => {
    stopSettling();
    stopDelivering();
  };
}

export async function deliverRecord(ports: RecordPorts, record: AuditRecord, signal: AbortSignal): Promise<void> {
  await ports.deliver(record);
  await remove(ports.client, auditRecords, record.metadata, { uid: record.metadata.uid, signal });
}
