/** Asks a server for its players, and its hook for its state, just before the write that would stop it. */

import { isRemovalRun } from '../../core/admission/removal-run.ts';
import { isInStep } from '../../core/game-stop/hook-step.ts';
import { listStopWarnings, needsQuery, needsSilence, passesLastCheck } from '../../core/game-stop/last-check.ts';
import type { Count } from '../../core/game-stop/types.ts';
import { isWaitRun } from '../../core/hooks/names.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { runningContainers } from '../../core/pods/containers.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import { updatesFurtherServer } from '../../core/workload/plan/rollout-hold.ts';
import type { Move, StoppingMove } from '../../core/workload/plan/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { hookRuns, pods } from '../../kubernetes/resource-types.ts';
import { countPlayers, tryLabel } from '../players/count.ts';
import { listControlled } from '../ports.ts';
import { recordMove } from '../records/moves.ts';
import type { CheckContext } from './check-context.ts';
import { doFirstUpdatedPodsAnswer } from './first-updated-pods.ts';
import { findPodHookRun, terminateAndDeleteHookRun } from './marks.ts';
import type { MoveOutcome } from './types.ts';

/** Performs the move only if the server's answer is one that the move's permit allows. */
export async function withLastCheck(
  item: StoppingMove,
  context: CheckContext,
  perform: (move: Move) => Promise<MoveOutcome>,
): Promise<MoveOutcome> {
  const write = async (count?: Count): Promise<MoveOutcome> =>
    (await recordMove(item, context, count)) ? await perform(item) : { item, outcome: { result: 'moved' } };
  const { ports, observed } = context;
  const { workload } = observed;
  if (await hasBegunStep(item, context)) return { item, outcome: { result: 'moved' } };
  if (workload.spec.players === undefined) return await write();
  if (
    updatesFurtherServer(item, ports.stores.pods.in(context.namespace).getByUid(item.uid)) &&
    !(await doFirstUpdatedPodsAnswer(context))
  )
    return { item, outcome: { result: 'moved' } };
  if (!needsQuery(item.permit)) return await write();
  const pod = await findCurrentPod(item, context);
  if (pod?.metadata.uid !== item.uid) return { item, outcome: { result: 'moved' } };
  const count = await countPlayers(ports, pod, workload);
  if (!passesLastCheck(item.permit, count)) {
    await recordFailure(item, pod, count, context);
    if (count === 'silent') await beginWait(item, context, perform);
    return { item, outcome: { result: 'moved' } };
  }
  const written = await write(count);
  if (mayHaveStopped(written, pod) && ports.recorder)
    for (const warning of listStopWarnings(item.permit, item.pod, count))
      recordWarning(ports.recorder, workload, 'Stop', warning);
  return written;
}

/** A stop may pass over its own hook or a removal's between two steps, but the next may have begun since the cache saw that run. */
async function hasBegunStep({ uid }: StoppingMove, { ports, namespace, observed }: CheckContext): Promise<boolean> {
  const pod = ports.stores.pods.in(namespace).getByUid(uid);
  if (pod === undefined) return false;
  const marked = findPodHookRun(getMoveMark(pod)?.hookRun ?? '', uid, observed.input.hookRuns);
  for (const cached of [marked, ...listControlled(ports.stores.hookRuns, pod).filter(isRemovalRun)]) {
    if (cached === undefined || isWaitRun(cached) || isTerminal(cached.status?.phase)) continue;
    if (isInStep(cached, ports.nowMs())) continue;
    const current = await findObject(ports.client, hookRuns, cached.metadata).catch(() => 'unreadable' as const);
    if (current === 'unreadable' || (current !== undefined && isInStep(current, ports.nowMs()))) return true;
  }
  return false;
}

/** A wait disrupts nothing, so its outcome need not be known. The next plan finds its mark, or tries again. */
async function beginWait(
  { pod, uid, resourceVersion, reason, ifSilent }: StoppingMove,
  { results }: CheckContext,
  perform: (move: Move) => Promise<MoveOutcome>,
): Promise<void> {
  if (ifSilent === undefined) return;
  const { outcome } = await perform({ act: 'mark', pod, uid, resourceVersion, reason, ...ifSilent });
  if (outcome.result === 'done') results.recordVersion('pods', outcome.pod);
}

const imagesOf = ({ spec }: Pod): string => String(runningContainers(spec).map(({ image }) => image));

/**
 * Some writes of an update only close the gate, or deliver configuration. A write whose answer was lost counts, because
 * no later plan reports it.
 */
function mayHaveStopped({ item, outcome }: MoveOutcome, before: Pod): boolean {
  if (item.act === 'delete') return ['done', 'gone', 'unknown'].includes(outcome.result);
  if (outcome.result === 'unknown') return item.act === 'patch-images';
  return outcome.result === 'done' && imagesOf(outcome.pod ?? before) !== imagesOf(before);
}

/** An older copy may show a game that has not started, which cannot be asked. */
export async function findCurrentPod(
  item: Extract<Move, { uid: string }>,
  { ports, namespace }: Pick<CheckContext, 'ports' | 'namespace'>,
): Promise<Pod | undefined> {
  const cached = ports.stores.pods.in(namespace).getByUid(item.uid);
  if (cached?.metadata.resourceVersion === item.resourceVersion) return cached;
  return await ports.client.get(pods, { namespace, name: item.pod }).catch(() => undefined);
}

/** Takes back what the plan relied on, so that the next plan waits again (docs/adr/0016). */
async function recordFailure({ permit }: StoppingMove, pod: Pod, count: Count, context: CheckContext): Promise<void> {
  const { ports, tools, namespace, observed, results } = context;
  if (count !== 'silent' && tools.fence.isOpen(false))
    results.recordVersion('pods', await tryLabel(ports, pod, observed.workload, count > 0 ? 'occupied' : 'empty'));
  const run = findPodHookRun(getMoveMark(pod)?.hookRun ?? '', pod.metadata.uid, observed.input.hookRuns);
  // A hook that got no answer runs again, now that the game answers.
  const isOutdated = run?.status?.phase === 'Successful' || (run?.status?.phase === 'Error' && needsSilence(permit));
  if (run === undefined || !isOutdated) return;
  const { name, uid = '' } = run.metadata;
  await terminateAndDeleteHookRun(tools, { namespace, name, uid, isFinished: true }, (err) =>
    ports.log.warn({ err, hookRun: name }, 'failed to delete HookRun'),
  );
}
