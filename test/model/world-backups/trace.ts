/** One line about an object, for the trace of a failure. */
import { revisionNameOf } from '../../../core/pods/predicates.ts';
import { lockOf } from '../../../core/restic/claim-lock.ts';
import { earlyBackupOf } from '../../../core/restic/on-stop.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';

function describeBackup(backup: ComputeNodeBackup) {
  const { phase, reason, consistency, transfer, hold, restore, stepError } = backup.status ?? {};
  const parts = { lock: lockOf(backup), transfer: transfer?.stage, hold: hold?.stage, error: stepError?.reason };
  return [
    ...[phase, reason, consistency, restore && `restore=${restore.phase}`, restore?.reason],
    ...Object.entries(parts).map(([key, value]) => value && `${key}=${value}`),
  ];
}

const describePod = (pod: Pod) => [
  pod.status?.phase,
  revisionNameOf(pod),
  pod.spec.nodeName,
  earlyBackupOf(pod)?.slice(0, 30),
];

const DESCRIBERS: Record<string, (object: never) => (string | undefined)[]> = {
  computenodebackups: describeBackup,
  pods: describePod,
  hookruns: ({ status }: Pod) => [status?.phase ?? 'created'],
  persistentvolumeclaims: () => [],
};

export function describeChange(plural: string, object: KubernetesObject) {
  const { deletionTimestamp, finalizers } = object.metadata;
  return DESCRIBERS[plural]?.(object as never)
    .concat(deletionTimestamp && 'terminating', finalizers && 'finalizer')
    .filter(Boolean)
    .join(' ');
}
