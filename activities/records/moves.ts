/** Stores the record of a planned move that stops a server. */

import { findEditors } from '../../core/audit/editors.ts';
import { revisionTemplateOf } from '../../core/config-maps/template.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { findDeletionCause } from '../../core/game-stop/occasion.ts';
import type { Count } from '../../core/game-stop/types.ts';
import { hasLoader } from '../../core/pods/hot-patch/loader-status.ts';
import { RESTARTED_AT, RESTARTED_IN_PLACE_AT } from '../../core/pods/in-place/diff.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { findRequester } from '../../core/pods/stop-request.ts';
import { equalGameTemplates } from '../../core/pods/variable-order.ts';
import { buildStopRecord, isRecorded, type Reasons } from '../../core/records/build.ts';
import { readChangeCause } from '../../core/rollout/change.ts';
import { versionOf } from '../../core/rollout/skip-steps.ts';
import type { StoppingMove } from '../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { CheckContext } from '../pods/check-context.ts';
import { workloadTypeOf } from '../workload/kinds.ts';

/** The caches drop `managedFields`. One read serves all moves that see the same workload. */
const liveWorkloads = new WeakMap<GameWorkload, Promise<GameWorkload | undefined>>();

function stopsGame(move: StoppingMove, pod: Pod, { spec }: GameWorkload): boolean {
  if (move.act === 'delete') return true;
  // Without the loader, the kubelet restarts the container of a hot patch.
  const restarts = move.act === 'close-gate' ? move.thenPatch : !move.isHot || !(move.isReload || hasLoader(pod));
  // A patch that needs no count spares the containers of `players.containers`.
  return restarts && (move.permit !== 'none' || spec.players === undefined);
}

/** Returns false if the move must wait, because the API server has not taken its record. */
export async function recordMove(move: StoppingMove, context: CheckContext, count?: Count): Promise<boolean> {
  const { ports, namespace, observed } = context;
  const pod = ports.stores.pods.in(namespace).getByUid(move.uid);
  if (ports.storeRecord === undefined || pod === undefined || !stopsGame(move, pod, observed.workload)) return true;
  const server = {
    pod,
    workload: observed.workload,
    permit: move.permit,
    hook: move.hook,
    count,
    nowMs: ports.nowMs(),
  };
  if (!isRecorded(server)) return true;
  const reasons: Reasons = { ...(await explain(move, pod, context)), isInPlace: move.act !== 'delete' || undefined };
  // An earlier step has relabeled the pod, so its label is not the revision that stops.
  if (move.act !== 'delete' && move.revision === revisionOf(pod)) reasons.revision = undefined;
  return await ports.storeRecord(buildStopRecord(server, reasons)).then(
    () => true,
    (error: unknown) => {
      const message = `A server is not stopped until its AuditRecord is stored: ${formatErrorLine(error)}`;
      if (ports.recorder) recordWarning(ports.recorder, observed.workload, 'Stop', { reason: 'RecordFailed', message });
      return false;
    },
  );
}

async function explain(move: StoppingMove, pod: Pod, { ports, observed }: CheckContext): Promise<Reasons> {
  const { workload, input } = observed;
  if (move.act === 'delete' && move.cause !== undefined && move.cause !== 'update') return { cause: 'Replacement' };
  const isScaleIn =
    move.act === 'delete' && findDeletionCause(pod, workload, move.cause ? 'Update' : 'ScaleIn') === 'ScaleIn';
  const target = 'revision' in move ? move.revision : input.allowance?.revision;
  const [before, after] = [revisionOf(pod), target].map(
    (name) => input.revisions.find((each) => each.name === name)?.template,
  );
  const [from, to] = [before?.metadata?.annotations, after?.metadata?.annotations];
  const isSameVersion = !isScaleIn && before && after && equalGameTemplates(versionOf(before), versionOf(after));
  // None for the later step of an update, whose pod already has the target's label.
  const restarts = isSameVersion
    ? [RESTARTED_AT, RESTARTED_IN_PLACE_AT].filter((key) => to?.[key] !== from?.[key])
    : [];
  const [restarter] = restarts.flatMap((key) => findRequester(workload, to?.[key] ?? '') ?? []);
  if (restarter !== undefined) return restarter;
  // After an abort, the pod does not go where the last edit has pointed. The status can be behind a rollout's first stop.
  const isOfSpec =
    target === workload.status?.updateRevision || (after && equalGameTemplates(after, revisionTemplateOf(workload)));
  if (!isScaleIn && !isOfSpec) return { cause: 'Update', reason: move.reason };
  const live = await liveWorkloads.getOrInsertComputed(workload, () =>
    ports.client.get(workloadTypeOf(workload.kind), workload.metadata).catch(() => undefined),
  );
  const fields = isScaleIn ? ['replicas', 'scaleStrategy', 'reserveOrders'] : ['template'];
  const paths = fields.map((field) => ['spec', field]);
  // An annotation that nobody updates passes to every later revision.
  const old = ports.stores.controllerRevisions.get({ namespace: pod.metadata.namespace, name: revisionOf(pod) });
  const cause = readChangeCause(workload);
  const isNewCause = !isScaleIn && cause !== (old && readChangeCause(old));
  return {
    cause: isScaleIn ? 'ScaleIn' : restarts.length > 0 ? 'Restart' : 'Update',
    fieldManager: live && findEditors(live, paths)[0],
    reason: (isNewCause && cause) || move.reason,
  };
}
