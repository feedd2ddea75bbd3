/**
 * Copies the template of an earlier revision into the spec. The write uses the user's credentials, because the controller
 * never writes templates. The controller decides from its own history whether that is a rollback.
 */

import { revisionTemplateOf } from '../../../core/config-maps/template.ts';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { warnAboutReturn } from '../../../core/pods/world-record.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import type { JsonPatchOperation, Patch } from '../../../kubernetes/patches.ts';
import { isUnsettled } from '../config-maps/live.ts';
import { UNSETTLED } from '../config-maps/restore.ts';
import { adapterOf, readWorkload } from '../workload/adapters.ts';
import { releaseFields } from '../workload/release-fields.ts';
import { formatWorkloadName, type HistoryEntry, type WorkloadKey } from '../workload/view.ts';
import { removeChangeCause } from './change-cause.ts';
import { type History, readLiveHistory } from './history.ts';
import { restoreRevision } from './restore.ts';
import { chooseRollbackTarget, describeRollback, warnAboutTarget } from './rollback-choice.ts';
import { requestRollback, toRollbackAnnotation } from './rollback-request.ts';
import { readTemplateDiff } from './template-diff.ts';

export interface RollbackOptions {
  /** A revision number or name. See `chooseRollbackTarget` for the default. */
  toRevision?: string;
  reason?: string;
  dryRun: boolean;
  /** Sees what is about to be written, and can throw to prevent that. */
  beforeWrite?: (planned: RollbackResult) => void | Promise<void>;
}

export interface RollbackResult {
  /** As it was before the rollback. */
  history: History;
  target: HistoryEntry;
  /** What happens to the pods, one effect per line. */
  effects: string[];
  /** What happens to the ConfigMaps, `spec.players` and `spec.fleet`. */
  notes: string[];
  /** Names the worlds that go back. It is among `effects` too. */
  worlds?: string;
  /** Only for a dry run. */
  diff?: string;
  warnings: string[];
}

/** @throws UserFacingError if there is no revision to roll back to, or the write fails. */
export async function rollBack(
  client: KubernetesClient,
  key: WorkloadKey,
  { toRevision, reason, dryRun, beforeWrite }: RollbackOptions,
): Promise<RollbackResult> {
  const history = await readLiveHistory(client, key);
  const refuse = (cause: string): Error =>
    new UserFacingError(`${formatWorkloadName(history.workload)} was not rolled back: ${cause}`);
  if (isUnsettled(history.workload)) throw refuse(UNSETTLED);
  const target = chooseRollbackTarget(history, toRevision);
  const restoration = restoreRevision(history.workload, target, history);
  if (typeof restoration === 'string') throw refuse(restoration);
  const worlds = key.kind === 'Deployment' ? undefined : warnAboutReturn(history.workload as GameWorkload, target.name);
  const effects = [...describeRollback(history, target), ...(worlds ? [worlds] : [])];
  const { operations, notes } = restoration;
  const comparison = { workload: history.workload, from: revisionTemplateOf(history.workload), to: target.template };
  const diff = dryRun ? await readTemplateDiff(client, comparison) : undefined;
  await beforeWrite?.({ history, target, effects, worlds, notes, diff, warnings: warnAboutTarget(history, target) });
  const request = toRollbackAnnotation(
    await requestRollback(client, reason),
    history.workload,
    target.name,
    history.entries,
  );
  const after = await patchTemplate(
    client,
    key,
    history,
    [...operations, ...annotate(history.workload, request)],
    dryRun,
  );
  const conflicts = dryRun
    ? []
    : await releaseFields(client, adapterOf(key.kind).type, { before: history.workload, after });
  return {
    history,
    target,
    effects,
    worlds,
    notes,
    diff,
    warnings: [...warnAboutTarget(history, target), ...conflicts],
  };
}

const annotate = ({ metadata }: KubernetesObject, annotations: Record<string, string>): JsonPatchOperation[] =>
  metadata.annotations === undefined
    ? [{ op: 'add', path: '/metadata/annotations', value: annotations }]
    : Object.entries(annotations).map(([key, value]) => ({
        op: 'add',
        path: `/metadata/annotations/${key.replace('/', '~1')}`,
        value,
      }));

/** The patch tests the UID and generation that were read, so it cannot overwrite a concurrent edit. */
async function patchTemplate(
  client: KubernetesClient,
  key: WorkloadKey,
  { workload }: History,
  operations: JsonPatchOperation[],
  dryRun: boolean,
): Promise<KubernetesObject> {
  const { uid, generation } = workload.metadata;
  const patch: Patch = {
    kind: 'json',
    operations: [
      { op: 'test', path: '/metadata/uid', value: uid },
      { op: 'test', path: '/metadata/generation', value: generation },
      ...operations,
      ...removeChangeCause(workload),
    ],
  };
  try {
    return await client.patch(adapterOf(key.kind).type, workload.metadata, patch, { dryRun });
  } catch (cause) {
    if (isApiError(cause, 'invalid')) await assertUnchanged(client, key, workload.metadata);
    throw new UserFacingError(`${formatWorkloadName(workload)} was not rolled back: ${formatErrorLine(cause)}`, {
      cause,
    });
  }
}

/**
 * The API server reports a failed JSON Patch test like any other invalid patch, so this reads the workload again.
 * @throws UserFacingError if the workload was edited or recreated.
 */
async function assertUnchanged(
  client: KubernetesClient,
  key: WorkloadKey,
  expected: { uid?: string; generation?: number },
): Promise<void> {
  const { workload: current } = await readWorkload(client, key);
  if (current.metadata.uid === expected.uid && current.metadata.generation === expected.generation) return;
  throw new UserFacingError(
    `${formatWorkloadName(current)} was modified concurrently (generation ${expected.generation}, now ${current.metadata.generation}): nothing was written; review the change and try again`,
  );
}
