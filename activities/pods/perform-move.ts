/** Turns one move into API writes. moves.ts runs the moves of a batch. */

import { getsOwnCopies } from '../../core/config-maps/copies.ts';
import { isGameStatefulSet } from '../../core/kinds.ts';
import { withAnswerGate } from '../../core/players/answer-gate.ts';
import type { NamespaceRules } from '../../core/pods/added-containers.ts';
import { findSdkProblem } from '../../core/pods/agones-sdk-problems.ts';
import { withAvoidedNodes } from '../../core/pods/avoided-nodes.ts';
import { findValuesProblem } from '../../core/pods/declared-values.ts';
import { findLongerGrace } from '../../core/pods/grace-period.ts';
import { withHostPorts } from '../../core/pods/host-ports.ts';
import { withMovedPorts } from '../../core/pods/moved-ports.ts';
import { newPod, type Revision } from '../../core/pods/new-pod.ts';
import { withStartingGame } from '../../core/pods/player-state.ts';
import { withIndex } from '../../core/pods/pod-index.ts';
import { isNodeReady, isTerminating } from '../../core/pods/predicates.ts';
import { controllerOf, isControlledBy } from '../../core/util/ownership.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import { isStoppingMove } from '../../core/workload/plan/disruption.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import { withWorldLock } from '../../core/workload/plan/volume-wait.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { nodes, pods as podType } from '../../kubernetes/resource-types.ts';
import { createWithOwnCopies } from '../config-maps/pod-copies.ts';
import { listControlled } from '../ports.ts';
import { withAdmissionCheck } from './admission-check.ts';
import { injectSdk, prepareSdk } from './agones-sdk.ts';
import type { CheckContext } from './check-context.ts';
import { deliverFiles } from './deliver-files.ts';
import { injectLoader } from './hot-patch/inject-loader.ts';
import { withLastCheck } from './last-check.ts';
import { deleteConsumedHookRuns, findPodHookRun, markPod, terminateHookRun } from './marks.ts';
import { shareNamespaceRules } from './namespace-rules.ts';
import { buildMovePatch, isDelivery, type PatchContext, type PatchMove, RevisionMissing } from './patches.ts';
import { applyFirstGate } from './readiness-gate.ts';
import { resizePod } from './resize.ts';
import type { MoveOutcome } from './types.ts';
import { createVolumeClaims } from './volume-claims.ts';
import type { WriteOutcome } from './write-outcome.ts';
import { createPod, deletePod, type PodPatch, patchPod } from './writes.ts';

export interface MoveContext extends CheckContext {
  isPlanStale: () => boolean;
  /** Waits a bounded time for the pod watch to become fresh. */
  waitForPodWatch: () => Promise<void>;
  /** Whether the workload exists and is not terminating. Makes at most one consistent read per attempt. */
  canAdopt: () => Promise<boolean>;
  /** Of the copies of ConfigMaps that this attempt has created, by pod and revision. */
  copyIds: Map<string, string>;
}

/** An unexpected error gives an unknown outcome, so the move counts against the budget until it is resolved. */
export async function tryPerform(item: Move, context: MoveContext): Promise<MoveOutcome> {
  try {
    const write = (move: Move): Promise<MoveOutcome> => perform(move, context);
    // The players are counted last, because a dry run can take seconds.
    return await withAdmissionCheck(item, context, () =>
      isStoppingMove(item) ? withLastCheck(item, context, write) : write(item),
    );
  } catch (error) {
    if (error instanceof RevisionMissing) return { item, outcome: { result: 'refused', message: error.message } };
    context.ports.log.warn({ err: error, act: item.act, pod: item.pod }, 'move failed unexpectedly');
    return { item, outcome: { result: 'unknown' } };
  }
}

async function perform(item: Move, context: MoveContext): Promise<MoveOutcome> {
  if (item.act === 'create') return { item, outcome: await performCreate(item, context) };
  if (item.act === 'delete') return { item, outcome: await performDelete(item, context) };
  if (!context.tools.fence.isOpen(false)) return { item, outcome: { result: 'moved' } };
  if (item.act === 'end-hook') {
    const owned = listControlled(context.ports.stores.hookRuns, {
      metadata: { namespace: context.namespace, uid: item.uid },
    });
    const hookRun = findPodHookRun(item.hookRun, item.uid, [...context.observed.input.hookRuns, ...owned]);
    if (hookRun === undefined) return { item, outcome: { result: 'moved' } };
    return { item, outcome: await terminateHookRun(context.tools, hookRun, context.results) };
  }
  if (item.act === 'resize') return { item, outcome: await performResize(item, context) };
  if (item.act === 'adopt' && !(await context.canAdopt())) return { item, outcome: { result: 'moved' } };
  const patch = buildMovePatch(item, patchContext(context));
  const target = await getPodForPatch(item, patch, context);
  if ('result' in target) return { item, outcome: target };
  const podContext = { ...context, patch, pod: target.pod };
  if ((item.act === 'patch-images' || item.act === 'close-gate') && isDelivery(item, target.pod, patchContext(context)))
    return await deliverFiles(item, podContext, patchContext(context));
  if (item.act === 'close-gate') return closeGate(item, podContext);
  return { item, outcome: await performPatch(item, podContext) };
}

async function performCreate(item: Extract<Move, { act: 'create' }>, context: MoveContext): Promise<WriteOutcome> {
  const { workload, input } = context.observed;
  const revision = input.revisions.find(({ name }) => name === item.revision);
  if (revision === undefined) throw new RevisionMissing(`Revision ${item.revision} is not recorded.`);
  const rules = await prepareAdditions(workload, revision, context);
  if ('result' in rules) return rules;
  const claimFailure =
    item.claims === undefined ? undefined : await createVolumeClaims(item.claims, item.pod, { ...context, workload });
  if (claimFailure !== undefined) return claimFailure;
  const build = (copyId?: string): Pod => {
    const plain = withHostPorts(
      withMovedPorts(withIndex(newPod(workload, revision, item.pod, copyId), item), item.insteadOfPorts),
      item.hostPorts,
      workload.spec.hostPorts,
    );
    const loaded = injectLoader(withAvoidedNodes(plain, item.avoidedNodes), revision, context.ports, rules);
    const pod = injectSdk(loaded, workload, context.ports.agonesSdk, rules);
    return withWorldLock(withStartingGame(withAnswerGate(pod, workload), workload), workload);
  };
  const outcome = getsOwnCopies(workload, revision.template)
    ? await createWithOwnCopies(context, build, revision.template, workload)
    : await createPod(context.tools, build());
  if (outcome.result === 'done' && outcome.pod !== undefined) await finishCreate(outcome.pod, context);
  return outcome.result === 'taken' ? resolveNameConflict(workload, outcome.pod) : outcome;
}

/** The validation of the template is not enough: it is not repeated after an edit of `spec.hostPorts` or of the flags. */
async function prepareAdditions(
  workload: GameWorkload,
  revision: Revision,
  { ports }: MoveContext,
): Promise<NamespaceRules | WriteOutcome> {
  const { template } = revision;
  try {
    const message =
      findSdkProblem(workload, template) ??
      findValuesProblem(template, ports.listName) ??
      (await prepareSdk(ports.agonesSdk, workload, template)) ??
      (await ports.agonesSdk?.checkOwnAccount(workload, template));
    return message === undefined
      ? await shareNamespaceRules(ports, workload, revision)
      : { result: 'refused', message };
  } catch (error) {
    if (!isApiError(error)) throw error;
    return { result: 'moved', isUnsent: true };
  }
}

/** A gate that is slow to open must not hold up the next create. */
const FIRST_GATE = { sendWithinMs: 500, timeoutMs: 2_000 };

/**
 * Opens the readiness gate before the kubelet starts the pod, which saves the kubelet a write. If that fails, the pod
 * is still created, and the gate is left to workers/workload/readiness-gates.ts.
 */
async function finishCreate(pod: Pod, { ports, tools, results }: MoveContext): Promise<void> {
  // Otherwise a watch that drops events goes undetected until the wave ends.
  void ports.stores.pods.in(pod.metadata.namespace).whenReached(pod.metadata.resourceVersion ?? '0', { timeoutMs: 0 });
  const limits = { notAfter: ports.monotonicMs() + FIRST_GATE.sendWithinMs, timeoutMs: FIRST_GATE.timeoutMs };
  const opened = await applyFirstGate(tools, pod, limits);
  if (opened?.result === 'done') results.recordVersion('pods', opened.pod);
}

/**
 * Checks the node with a consistent read right before a force delete, because the store may have missed its recovery.
 */
async function performDelete(item: Extract<Move, { act: 'delete' }>, context: MoveContext): Promise<WriteOutcome> {
  const { tools, namespace, ports } = context;
  if (item.force === true) {
    const pod = ports.stores.pods.in(namespace).getByUid(item.uid);
    if (pod === undefined || !(await confirmNodeUnreachable(ports.client, pod))) return { result: 'moved' };
  }
  const before = ports.stores.pods.in(namespace).getByUid(item.uid);
  const gracePeriodSeconds = before && findLongerGrace(context.observed.workload, before);
  const outcome = await deletePod(tools, { ...item, namespace, gracePeriodSeconds });
  if (outcome.result === 'done') await deleteConsumedHookRuns(context, before);
  return outcome;
}

async function performResize(item: Extract<Move, { act: 'resize' }>, context: MoveContext): Promise<WriteOutcome> {
  const pod = await readPod(item, context);
  if (pod === 'unreadable') return { result: 'moved' };
  if (pod?.metadata.uid !== item.uid) return { result: 'gone' };
  if (pod.metadata.resourceVersion !== item.resourceVersion) return { result: 'moved', pod };
  return resizePod(context.tools, pod, item.revision, context.observed.input.revisions);
}

interface PodPatchContext extends MoveContext {
  patch: PodPatch;
  /** The version of the pod that the patch applies to. */
  pod: Pod;
}

async function performPatch(item: PatchMove, context: PodPatchContext): Promise<WriteOutcome> {
  const { tools, pod, patch } = context;
  const outcome = item.act === 'mark' ? await markPod({ ...context, item }) : await patchPod(tools, pod, patch);
  if (outcome.result === 'done') await deleteConsumedHookRuns(context, pod, outcome.pod);
  return outcome;
}

/** Sends the readiness-gate-off patch. With `thenPatch`, the image patch follows on the resulting resourceVersion. */
async function closeGate(item: Extract<Move, { act: 'close-gate' }>, context: PodPatchContext): Promise<MoveOutcome> {
  const { tools, pod, patch, results } = context;
  const closed = await patchPod(tools, pod, patch);
  if (!item.thenPatch || closed.result !== 'done' || closed.pod === undefined) return { item, outcome: closed };
  results.recordVersion('pods', closed.pod);
  const { uid, revision, reason, permit } = item;
  const resourceVersion = closed.pod.metadata.resourceVersion ?? '';
  const next: Move = {
    act: 'patch-images',
    pod: item.pod,
    uid,
    resourceVersion,
    reason,
    revision,
    spends: false,
    permit,
  };
  return {
    item: next,
    outcome: await performPatch(next, {
      ...context,
      pod: closed.pod,
      patch: buildMovePatch(next, patchContext(context)),
    }),
  };
}

const patchContext = ({ observed, tools, ports }: MoveContext): PatchContext => ({
  workload: observed.workload,
  revisions: observed.input.revisions,
  policy: observed.workload.spec.updateStrategy?.inPlaceUpdateStrategy?.policy,
  nowMs: tools.nowMs,
  newSeed: ports.newSeed,
});

/**
 * Gets the pod at the planned resourceVersion from the store, or else from the API server. Accepts a newer version only
 * if the move is non-disruptive and still needed.
 */
async function getPodForPatch(
  item: PatchMove,
  patch: PodPatch,
  context: MoveContext,
): Promise<WriteOutcome | { pod: Pod }> {
  const stored = context.ports.stores.pods.in(context.namespace).getByUid(item.uid);
  if (stored?.metadata.resourceVersion === item.resourceVersion) return { pod: stored };
  const pod = await readPod(item, context);
  if (pod === 'unreadable') return { result: 'moved' };
  if (pod === undefined || pod.metadata.uid !== item.uid) return { result: 'gone' };
  if (pod.metadata.resourceVersion === item.resourceVersion) return { pod };
  // A pod that is already marked may still lack its HookRun.
  if (patch.isDone(pod)) return item.act === 'mark' ? { pod } : { result: 'done', pod };
  return !patch.isDisruptive && patch.isStillWanted(pod) ? { pod } : { result: 'moved', pod };
}

async function readPod(item: Move, { ports, namespace }: MoveContext): Promise<Pod | undefined | 'unreadable'> {
  try {
    return await ports.client.get(podType, { namespace, name: item.pod });
  } catch (error) {
    return isApiError(error, 'notFound') ? undefined : 'unreadable';
  }
}

/**
 * Confirms that a node is unreachable before a force delete. Only the kubelet can confirm that containers have stopped.
 * Returns true if a consistent read shows that the pod's Node is NotReady or does not exist. Never throws: if the read
 * fails, the pod is assumed to be running.
 */
async function confirmNodeUnreachable(client: KubernetesClient, { spec }: Pod): Promise<boolean> {
  if (!spec.nodeName) return false;
  try {
    return !isNodeReady(await client.get(nodes, { name: spec.nodeName }));
  } catch (error) {
    return isApiError(error, 'notFound');
  }
}

/**
 * Handles a create whose name is taken. A GameDeployment abandons the name. A GameStatefulSet cannot, so it gets a
 * rejection that names the pod's controller, and retries with backoff. A pod that the workload owns and that the stores
 * will show is not rejected, because the next plan includes it.
 */
function resolveNameConflict(workload: GameWorkload, pod: Pod): WriteOutcome {
  const isOwn = isControlledBy(pod, workload.metadata);
  const isLabeled = pod.metadata.labels?.[REVISION_LABEL] !== undefined;
  if (!isGameStatefulSet(workload) || (isOwn && isLabeled)) return { result: 'taken', pod };
  const terminating = isTerminating(pod) ? ', is being deleted' : '';
  const missingLabel = isOwn ? `, but lacks the label ${REVISION_LABEL}` : '';
  const message = `Pod ${pod.metadata.name} exists${terminating} and ${describeController(pod)}${missingLabel}`;
  return { result: 'refused', message };
}

function describeController(pod: Pod): string {
  const owner = controllerOf(pod);
  return owner === undefined ? 'has no controller' : `is controlled by ${owner.kind} ${owner.name}`;
}
