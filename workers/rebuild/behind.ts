/**
 * Rebuilds the workflows of workloads and rollouts that are behind their objects (docs/adr/0051). An activity can only
 * suspect that, because it may be a late attempt from a workflow that has moved on. So the workflow itself is asked.
 */

import { listControlled, type Ports } from '../../activities/ports.ts';
import { findStoredDecision } from '../../activities/rollout/behind.ts';
import type { RolloutKey } from '../../activities/rollout/types.ts';
import { workloadTypeOf } from '../../activities/workload/kinds.ts';
import { showsPodHook, showsRollout } from '../../core/commands/open-work.ts';
import { isTerminating, revisionOf } from '../../core/pods/predicates.ts';
import { isRolloutBehind, type RolloutMemory } from '../../core/rollout/behind.ts';
import { hasOpenRollout } from '../../core/rollout/release-gate.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { findOlderSide } from '../../core/workload/behind.ts';
import type { QueriedMemory, WorkloadMemory } from '../../core/workload/memory.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { controllerRevisions, deployments } from '../../kubernetes/resource-types.ts';
import { rolloutId, workloadId } from '../../workflows/ids.ts';
import { MEMORY_QUERY } from '../../workflows/memory.ts';
import { ignoreNotFound } from '../temporal/errors.ts';
import { formatTemporalError } from '../temporal/format-error.ts';
import { type RebuildPorts, type Run, replaceRun, terminateRun } from './replace-run.ts';

type OpenRun = Run & { memo: Record<string, unknown> };

const CAUSES = {
  Temporal: "is behind its object, as after a restore of Temporal's database",
  Kubernetes: 'is ahead of its object, as after a restore of etcd',
};

/** Longer than the 5 s for which a query waits for a replica that has died. A workflow that is stuck never answers. */
const QUERY_TIMEOUT_MS = 8_000;
/** With the waits between them, these take about 30 s. Lost pods wait as long. */
const MAX_ATTEMPTS = 3;

/** Returns the port `onBehind`. The activity that calls it fails, so its retry repeats a check that has failed. */
export function createBehindHandler(ports: RebuildPorts): NonNullable<Ports['onBehind']> {
  const checking = new Set<string>();
  return (key, workflow) => {
    const id = `${workloadId(key)} ${workflow}`;
    if (checking.has(id)) return;
    checking.add(id);
    void rebuildIfBehind(ports, key, workflow).finally(() => checking.delete(id));
  };
}

/** Only logs a failure. */
export async function rebuildIfBehind(
  ports: RebuildPorts,
  key: RolloutKey,
  workflow: 'workload' | 'rollout',
): Promise<void> {
  try {
    await (workflow === 'workload' ? checkWorkload(ports, key) : checkRollout(ports, key));
  } catch (error) {
    const fields = { workflowId: workloadId(key), problem: formatTemporalError(error) };
    ports.log.warn(fields, 'failed to check whether a workflow is behind its object');
  }
}

/**
 * For a new run of a workload, which would believe whatever the rollout sends.
 * @throws if the rollout does not answer. It may have an abort that the status lacks, so only the last attempt ends it.
 */
export async function endUnlessCurrent(ports: RebuildPorts, key: RolloutKey, attempt: number): Promise<void> {
  const run = await findOpenRun(ports, rolloutId(key));
  if (run === undefined) return;
  const standing = await compareRollout(ports, key, run).catch((error: unknown) => {
    if (attempt < MAX_ATTEMPTS || isApiError(error)) throw error;
    return 'silent';
  });
  if (standing === 'behind') await replaceRun(ports, run, CAUSES.Temporal);
  if (standing === 'silent') await replaceRun(ports, run, 'does not answer');
}

/** `ahead`: the object lacks the rollout's position, because its write is under way or etcd was restored. */
type Standing = 'behind' | 'level' | 'ahead';

/** Rebuilds the rollout if it is behind. @throws the errors of Temporal and the API server. */
export async function checkRollout(ports: RebuildPorts, key: RolloutKey): Promise<Standing> {
  const run = await findOpenRun(ports, rolloutId(key));
  if (run === undefined) return 'level';
  const standing = await compareRollout(ports, key, run);
  if (standing === 'behind') await replaceRun(ports, run, CAUSES.Temporal);
  return standing;
}

/** The object is read first, so that a run that is up to date knows everything in it. */
async function compareRollout(ports: RebuildPorts, key: RolloutKey, rollout: OpenRun): Promise<Standing> {
  const object = await readObject(ports, key);
  const stored = object && object.metadata.uid === rollout.memo.uid ? findStoredDecision(key, object) : undefined;
  if (stored === undefined) return 'level';
  const memory = await queryMemory<RolloutMemory>(ports, rollout);
  if (isRolloutBehind(memory, stored)) return 'behind';
  return memory?.position === stored.position ? 'level' : 'ahead';
}

/** Whether the object has caught up with this run. A rebuild drops whatever it lacks. */
export async function isRolloutStored(ports: RebuildPorts, key: RolloutKey, run: Run): Promise<boolean> {
  const memory = await queryMemory<RolloutMemory>(ports, run);
  const object = await readObject(ports, key);
  const stored = object && findStoredDecision(key, object);
  // While the template is invalid, the status names that revision, so only the numbers can agree.
  return stored !== undefined && (stored.position === memory?.position || stored.sequence === memory?.latest);
}

/** Like `isRolloutStored`, for a workload's commands. Nothing rebuilds the workflow of a deleted one. */
export async function isHookCommandStored(ports: RebuildPorts, key: RolloutKey, run: Run): Promise<boolean> {
  const { command = Number.POSITIVE_INFINITY } = (await queryMemory<QueriedMemory>(ports, run)) ?? {};
  const workload = (await readObject(ports, key)) as GameWorkload | undefined;
  if (workload === undefined || isTerminating(workload)) return true;
  return (workload.status?.sequences?.command ?? 0) >= command;
}

/** Whether the status shows a rollout or a pod's hook that no run knows yet, so that a command would be refused. */
export async function awaitsRebuild(
  ports: RebuildPorts,
  key: RolloutKey,
  workflow: 'workload' | 'rollout',
): Promise<boolean> {
  const object = await readObject(ports, key);
  if (object === undefined || isTerminating(object)) return false;
  if (workflow === 'rollout') return showsRollout(key.kind, object) && !(await findOpenRun(ports, rolloutId(key)));
  if (!showsPodHook((object as GameWorkload).status)) return false;
  const run = await findOpenRun(ports, workloadId(key));
  const memory = run && (await queryMemory<QueriedMemory>(ports, run));
  return !memory || memory.hasReported === false;
}

async function checkWorkload(ports: RebuildPorts, key: RolloutKey): Promise<void> {
  const run = await findOpenRun(ports, workloadId(key));
  if (run === undefined) return;
  // Either side may move on between two reads, so the object must disagree both before and after the query.
  const before = (await readObject(ports, key)) as GameWorkload | undefined;
  const memory = await queryMemory<WorkloadMemory>(ports, run);
  const after = (await readObject(ports, key)) as GameWorkload | undefined;
  if (before === undefined || memory === undefined || after === undefined) return;
  const hasStable = await hasRevision(ports, after, memory.stableRevision);
  const older = findOlderSide(memory, before, () => hasStable);
  if (older === undefined || findOlderSide(memory, after, () => hasStable) !== older) return;
  // The new run checks the rollout that the status names, and keeps it if it has a later abort. It would not end another.
  const rollout = await findOpenRun(ports, rolloutId(key));
  const isNamed = hasOpenRollout(after.status) && rollout?.memo.toRevision === after.status?.updateRevision;
  if (rollout !== undefined && !isNamed) await terminateRun(ports, rollout, `Its workload's workflow ${CAUSES[older]}`);
  await replaceRun(ports, run, CAUSES[older]);
}

async function hasRevision(
  { client, stores }: RebuildPorts,
  { metadata }: GameWorkload,
  name: string,
): Promise<boolean> {
  if (listControlled(stores.pods, { metadata }).some((pod) => revisionOf(pod) === name)) return true;
  const revision = await findObject(client, controllerRevisions, { namespace: metadata.namespace, name });
  return revision !== undefined && isControlledBy(revision, metadata);
}

const readObject = ({ client }: RebuildPorts, key: RolloutKey): Promise<GameWorkload | Deployment | undefined> =>
  key.kind === 'Deployment' ? findObject(client, deployments, key) : findObject(client, workloadTypeOf(key.kind), key);

async function findOpenRun({ temporal }: RebuildPorts, workflowId: string): Promise<OpenRun | undefined> {
  const run = await ignoreNotFound(withDeadline(temporal, () => temporal.workflow.getHandle(workflowId).describe()));
  return run?.status.name === 'RUNNING' ? { workflowId, runId: run.runId, memo: run.memo ?? {} } : undefined;
}

const queryMemory = <Memory>({ temporal }: RebuildPorts, { workflowId, runId }: Run): Promise<Memory | undefined> =>
  withDeadline(temporal, () => temporal.workflow.getHandle(workflowId, runId).query(MEMORY_QUERY));

const withDeadline = <T>(temporal: RebuildPorts['temporal'], call: () => Promise<T>): Promise<T> =>
  temporal.withDeadline(Date.now() + QUERY_TIMEOUT_MS, call);
