/** How a workload stands with the Release that it is a member of. */

import { hasCanaryAnnotation } from '../../../core/deployment/forms.ts';
import { holdfastCommand } from '../../../core/rollout/command-text.ts';
import { isPausedByRelease } from '../../../core/rollout/release-gate.ts';
import { MEMBER_VERSION_ANNOTATION, RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import type { ReleaseGate } from '../../../crds/workload-status.ts';
import type { RolloutLookup } from '../rollout/lookup.ts';
import type { WorkloadView } from '../workload/view.ts';

/** Printed as is by `holdfast get -o json`, so the names must not change. */
export interface Membership {
  name: string;
  version?: string;
  /** Absent without an open rollout. */
  gate?: ReleaseGate;
  /** The rollout waits for the Release, and for nothing else. */
  waiting: boolean;
  /** The Release has reported its own deletion. */
  deleted: boolean;
}

/** A running rollout is preferred to the status, which can lag behind it. */
export function findMembership(workload: WorkloadView, rollout?: RolloutLookup): Membership | undefined {
  const { kind, metadata, status = {} } = workload;
  const name = metadata.labels?.[RELEASE_LABEL];
  const isManaged = kind !== 'Deployment' || hasCanaryAnnotation(workload);
  if (!name || !isManaged) return undefined;
  const identity = { name, version: metadata.annotations?.[MEMBER_VERSION_ANNOTATION] };
  if (rollout?.from === 'run') {
    const { view } = rollout.report;
    const deleted = view.release?.deletedAtMs !== undefined;
    return { ...identity, gate: view.release?.gate, waiting: isPausedByRelease(view), deleted };
  }
  const { release, conditions = [] } = rollout?.from === 'result' ? {} : status;
  const waiting = conditions.some(({ type, reason }) => type === 'Paused' && reason === 'PausedByRelease');
  return { ...identity, gate: release?.gate, waiting, deleted: release?.deletionTime !== undefined };
}

/** `name` is that of a Release in the workload's namespace. */
export const getReleaseCommand = (name: string, { metadata: { namespace } }: WorkloadView): string =>
  holdfastCommand('get', { kind: 'Release', metadata: { namespace, name } });

/** For an edit of the template. Empty unless the workload is a member. */
export function describeAdmission(workload: WorkloadView, mayBeStable: boolean): string[] {
  const name = findMembership(workload)?.name;
  if (name === undefined) return [];
  const subject = mayBeStable ? 'Unless it only finishes an abort or changes no pod, the rollout' : 'The rollout';
  return [`${subject} waits until release/${name} admits it: see \`${getReleaseCommand(name, workload)}\`.`];
}
