/**
 * Starts and cleans up lifecycle hooks. A mark is a pod annotation that records the move chosen for the pod and names
 * the HookRun that must succeed. The mark is always written before its HookRun is created.
 */

import { RIVAL_TURN_MS } from '../../core/game-stop/advance.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { WAIT_TEMPLATE } from '../../core/players/wait.ts';
import { readHookRecord } from '../../core/pods/hooked-game.ts';
import { getMarkedHookRunNames, isWaitMark, type Mark } from '../../core/pods/marks.ts';
import { ATTEMPT_LABEL, POD_UID_LABEL } from '../../core/well-known-keys.ts';
import { buildHookRunForMark } from '../../core/workload/plan/hooks/hook-runs.ts';
import { findInheritedRuns } from '../../core/workload/plan/hooks/inherited-runs.ts';
import { hasFailed } from '../../core/workload/plan/hooks/unused-runs.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { hookRunType, type Ports } from '../ports.ts';
import type { MoveSources } from '../workload/plan-input.ts';
import type { MoveResultCollector } from './move-results.ts';
import { classifyWriteError, type WriteOutcome } from './write-outcome.ts';
import { type PodPatch, patchPod, type WriteTools } from './writes.ts';

type MarkMove = Extract<Move, { act: 'mark' }>;

interface MarkContext {
  ports: Pick<Ports, 'log'>;
  tools: WriteTools;
  pod: Pod;
  item: MarkMove;
  patch: PodPatch;
  observed: MoveSources;
  results: MoveResultCollector;
}

/** Marks the pod unless it is already marked, then creates the HookRun that the mark names. */
export async function markPod(context: MarkContext): Promise<WriteOutcome> {
  const { tools, pod, item, patch, observed, results } = context;
  const built = buildRunForMark(pod, item, observed);
  if ('message' in built) return { result: 'refused', message: built.message };
  if (patch.isDone(pod) && (await mayHaveRival(tools, pod, item.mark))) return { result: 'moved' };
  const marked: WriteOutcome = patch.isDone(pod) ? { result: 'done', pod } : await patchPod(tools, pod, patch);
  if (marked.result !== 'done') return marked;
  const created = await createHookRun(tools, built.hookRun, results);
  // If the HookRun is missing, the next plan repeats the move. The pod is not disrupted in the meantime.
  if (created !== undefined) return created;
  await deleteInheritedRuns(context);
  return marked;
}

/** A mark that exists needs no write to the pod, so no conflict would tell that a removal has started its own hook since the plan. */
async function mayHaveRival({ client, nowMs }: WriteTools, pod: Pod, mark: Mark): Promise<boolean> {
  if (mark.kind === 'updated' || isWaitMark(mark)) return false;
  const current = await client.get(pods, pod.metadata).catch(() => undefined);
  return current === undefined || nowMs() < (readHookRecord(current)?.requestedAtMs ?? 0) + RIVAL_TURN_MS;
}

/**
 * Deletes HookRuns that a BCS operator created for this pod. They would run alongside the new one, possibly forever.
 */
async function deleteInheritedRuns({ ports, tools, pod, observed }: MarkContext): Promise<void> {
  for (const { metadata } of findInheritedRuns(pod, observed.input.hookRuns)) {
    const { name, namespace = '', uid = '' } = metadata;
    await terminateAndDeleteHookRun(tools, { namespace, name, uid }, (err) =>
      ports.log.warn({ err, hookRun: name }, 'failed to delete HookRun'),
    );
  }
}

/** Returns the HookRun to create, or the reason why it cannot be built. */
function buildRunForMark(
  pod: Pod,
  item: MarkMove,
  { workload, input }: MoveSources,
): { hookRun: HookRun } | { message: string } {
  const template = isWaitMark(item.mark) ? WAIT_TEMPLATE : input.hookTemplates[item.template];
  const built =
    template &&
    buildHookRunForMark(pod, item.mark, { workload, template, revisions: input.revisions, reason: item.reason });
  return built ?? { message: `HookTemplate ${item.template} does not exist.` };
}

/** Returns undefined if the HookRun now exists, and otherwise the outcome of the move. */
async function createHookRun(
  tools: WriteTools,
  hookRun: HookRun,
  results: MoveResultCollector,
): Promise<WriteOutcome | undefined> {
  if (!tools.fence.isOpen(false)) return { result: 'moved' };
  try {
    results.recordVersion(
      'hookruns',
      await tools.client.create(hookRunType, hookRun, { notAfter: tools.fence.notAfter?.(false) }),
    );
    return undefined;
  } catch (error) {
    const failure = classifyWriteError(error);
    if (failure.kind === 'refused' || failure.kind === 'invalid')
      return { result: 'refused', message: failure.message };
    return verifyHookRunExists(tools, hookRun, results);
  }
}

async function verifyHookRunExists(
  tools: WriteTools,
  wanted: HookRun,
  results: MoveResultCollector,
): Promise<WriteOutcome | undefined> {
  try {
    const found = await tools.client.get(hookRunType, wanted.metadata);
    results.recordVersion('hookruns', found);
    const isSameAttempt = [POD_UID_LABEL, ATTEMPT_LABEL].every(
      (label) => found.metadata.labels?.[label] === wanted.metadata.labels?.[label],
    );
    return isSameAttempt
      ? undefined
      : { result: 'refused', message: `HookRun ${wanted.metadata.name} belongs to another pod or attempt.` };
  } catch {
    return { result: 'moved' };
  }
}

/**
 * Finds the named HookRun among the workload's HookRuns, provided that it is labeled with the pod's UID. Anyone who can
 * write pods can put any name in a mark, so the name alone is not trusted.
 */
export const findPodHookRun = (
  name: string,
  podUid: string | undefined,
  hookRuns: readonly HookRun[],
): HookRun | undefined =>
  podUid === undefined
    ? undefined
    : hookRuns.find(({ metadata }) => metadata.name === name && metadata.labels?.[POD_UID_LABEL] === podUid);

/** Sets `spec.terminate`. The HookRun's status later shows that it has stopped. */
export async function terminateHookRun(
  tools: WriteTools,
  { metadata }: HookRun,
  results: MoveResultCollector,
): Promise<WriteOutcome> {
  const notAfter = tools.fence.notAfter?.(false);
  try {
    results.recordVersion(
      'hookruns',
      await tools.client.patch(hookRunType, metadata, terminatePatch(metadata.uid), { notAfter }),
    );
    return { result: 'done' };
  } catch (error) {
    const failure = classifyWriteError(error);
    return failure.kind === 'refused' ? { result: 'refused', message: failure.message } : { result: 'moved' };
  }
}

const terminatePatch = (uid: string | undefined) => mergePatch({ uid }, { spec: { terminate: true } });

interface CleanupContext {
  ports: Pick<Ports, 'log'>;
  tools: WriteTools;
  namespace: string;
  observed: Pick<MoveSources, 'input'>;
}

/** After a pod was patched or deleted, deletes the HookRuns that its marks no longer name. Keeps failed HookRuns. */
export async function deleteConsumedHookRuns(
  context: CleanupContext,
  before: Pod | undefined,
  after?: Pod,
): Promise<void> {
  const { ports, tools, namespace, observed } = context;
  if (before === undefined) return;
  const awaited = after === undefined ? [] : getMarkedHookRunNames(after);
  for (const name of getMarkedHookRunNames(before).filter((each) => !awaited.includes(each))) {
    const cached = findPodHookRun(name, before.metadata.uid, observed.input.hookRuns);
    // If the HookRun is not in the store yet, the next `report` finds it unused and deletes it.
    if (cached === undefined || hasFailed(cached)) continue;
    const { uid = '' } = cached.metadata;
    const ref = { namespace, name, uid, isFinished: isTerminal(cached.status?.phase), keepsFailed: true };
    await terminateAndDeleteHookRun(tools, ref, (err) =>
      ports.log.warn({ err, hookRun: name }, 'failed to delete HookRun'),
    );
  }
}

interface HookRunDeletion {
  namespace: string;
  name: string;
  /** Precondition that protects a different HookRun with the same name. */
  uid: string;
  /** The HookRun is in a terminal phase and need not be terminated first. */
  isFinished?: boolean;
  /** Keep the HookRun if it has failed in the meantime. The cached copy may be seconds old. */
  keepsFailed?: boolean;
}

/** Terminates and deletes an unused HookRun. A failure is harmless, because no mark names the HookRun. */
export async function terminateAndDeleteHookRun(
  tools: WriteTools,
  { isFinished = false, keepsFailed = false, uid, ...ref }: HookRunDeletion,
  onError: (error: unknown) => void,
): Promise<void> {
  if (!tools.fence.isOpen(false)) return;
  const notAfter = tools.fence.notAfter?.(false);
  try {
    const ended = isFinished
      ? undefined
      : await tools.client.patch(hookRunType, ref, terminatePatch(uid), { notAfter });
    if (keepsFailed && ended !== undefined && hasFailed(ended)) return;
    await tools.client.delete(hookRunType, ref, { uid, propagationPolicy: 'Background', notAfter });
  } catch (error) {
    if (!isApiError(error, 'notFound')) onError(error);
  }
}
