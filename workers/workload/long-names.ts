/** Warns about game workloads whose workflow IDs are too long for some Temporal servers. */
import type { RecorderPorts } from '../../activities/ports.ts';
import { WORKLOAD_KINDS, workloadStoreOf } from '../../activities/workload/kinds.ts';
import { ID_SUFFIX_LENGTH, MAX_WORKFLOW_ID_LENGTH } from '../../core/util/workflow-id.ts';
import { API_VERSION } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { EventNote } from '../../kubernetes/event-format.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { workloadKey } from './queue-keys.ts';

export function warnAboutLongNames({ stores, recorder }: RecorderPorts): Unsubscribe[] {
  return WORKLOAD_KINDS.map((kind) =>
    workloadStoreOf(stores, kind).onChange((change) => {
      const event = change.kind === 'added' ? buildLongNameEvent(change.object) : undefined;
      if (event !== undefined) recorder.record(event);
    }),
  );
}

export function buildLongNameEvent(workload: Pick<GameWorkload, 'kind' | 'metadata'>): EventNote | undefined {
  const excess = workloadKey(workload).length + ID_SUFFIX_LENGTH - MAX_WORKFLOW_ID_LENGTH;
  if (excess <= 0) return undefined;
  const { name, namespace, uid } = workload.metadata;
  return {
    regarding: { apiVersion: API_VERSION, kind: workload.kind, name, namespace, uid },
    type: 'Warning',
    reason: 'NameTooLong',
    action: 'Reconcile',
    note: `metadata.name has over ${name.length - excess} characters. Temporal on PostgreSQL or MySQL cannot run this workload's workflows, because it limits their IDs to ${MAX_WORKFLOW_ID_LENGTH} characters.`,
  };
}
