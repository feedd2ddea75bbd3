/**
 * Checks a workload's templates when a revision is recorded. The CRDs preserve unknown template fields, so a misspelled
 * one is stored and then dropped from each pod or claim. The API server names it only in a Warning header.
 */

import { isGameStatefulSet } from '../../core/kinds.ts';
import type { Revision } from '../../core/pods/new-pod.ts';
import { newVolumeClaim, volumeClaimNames } from '../../core/pods/volume-claims.ts';
import { dryRunPodName } from '../../core/revisions/dry-run.ts';
import { toWorkloadFieldPath } from '../../core/revisions/dry-run-field.ts';
import { findUnknownFields } from '../../core/revisions/template-mistakes.ts';
import { formatStatusMessage } from '../../core/util/status-message.ts';
import { truncateList } from '../../core/util/truncate.ts';
import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { persistentVolumeClaims } from '../../kubernetes/resource-types.ts';
import { unknownFieldOf } from '../../kubernetes/warnings.ts';
import type { RecorderPorts } from '../ports.ts';
import { validatePodTemplate } from './dry-run.ts';
import { warn } from './history.ts';

const MAX_NAMED_FIELDS = 5;

/** Returns the result of `validatePodTemplate`, and records a Warning event if any field is unknown. */
export async function checkTemplates(
  ports: RecorderPorts,
  workload: GameWorkload,
  revision: Revision,
  signal: AbortSignal,
): Promise<string | undefined> {
  const warnings: string[] = [];
  const invalid = await validatePodTemplate(ports, workload, revision, {
    signal,
    onWarning: (text) => warnings.push(text),
  });
  const fields = [
    ...unknownFieldsOf(warnings).map((field) => toWorkloadFieldPath(workload, field)),
    ...findUnknownFields(workload).flatMap(({ path, isInSpec }) => (isInSpec ? [] : [path])),
    ...(isGameStatefulSet(workload) ? await findUnknownClaimFields(ports, workload, signal) : []),
  ];
  if (fields.length > 0) warn(ports, workload, 'UnknownField', describeUnknownFields(fields));
  return invalid;
}

/** A retried request repeats its warnings. */
const unknownFieldsOf = (warnings: string[]): string[] =>
  [...new Set(warnings)].flatMap((text) => unknownFieldOf(text) ?? []);

async function findUnknownClaimFields(
  { client, limiter }: RecorderPorts,
  set: GameStatefulSet,
  signal: AbortSignal,
): Promise<string[]> {
  const pod = dryRunPodName(set);
  const claims = volumeClaimNames(set, pod).flatMap((name) => newVolumeClaim(set, pod, name) ?? []);
  const fields: string[] = [];
  for (const [index, claim] of claims.entries()) {
    const warnings: string[] = [];
    const options = { dryRun: true, signal, onWarning: (text: string) => warnings.push(text) };
    const send = () => client.create(persistentVolumeClaims, claim, options);
    try {
      await limiter.runDryRun(set.metadata.namespace ?? '', () => signal.aborted, send);
    } catch (error) {
      // Only the warnings matter here. A rejected claim is reported when it is created.
      if (!isApiError(error)) throw error;
      if (error.status === undefined || error.status >= 500) break;
    }
    fields.push(...unknownFieldsOf(warnings).map((field) => `spec.volumeClaimTemplates[${index}].${field}`));
  }
  return fields;
}

function describeUnknownFields(fields: string[]): string {
  const subject = fields.length === 1 ? 'An unknown field has' : 'Unknown fields have';
  return formatStatusMessage(`${subject} no effect: ${truncateList(fields, MAX_NAMED_FIELDS)}`);
}
