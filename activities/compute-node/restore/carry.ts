/** Carries the data disks beside a VM's earlier root disk over to its current one. */
import { rootDiskOf } from '../../../core/compute-node/disks/disk.ts';
import { carryPodRef, renderCarryPod } from '../../../core/compute-node/pod/carry-pod.ts';
import { ownTaskPod } from '../../../core/compute-node/pod/own-pod.ts';
import { type CarryFailure, findCarryFailure, resolveCarryFailure } from '../../../core/compute-node/restore/carry.ts';
import { isTerminal } from '../../../core/pods/predicates.ts';
import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure, remove } from '../../../kubernetes/idempotent-writes.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { withLimitRanges } from '../../limit-ranges.ts';
import { StepError } from '../../step-runner.ts';
import { recordVmEvent, writeStatus } from '../status.ts';
import { findVolumeClaim, type StepContext } from './steps.ts';

/** The workflow repeats the step until `filesToCarry` is gone. @throws StepError while the copy fails. */
export async function carryDataFiles(context: StepContext): Promise<void> {
  const { ports, connection, vm, instance } = context;
  const { recovery } = vm.status;
  if (recovery?.earlier === undefined) return;
  const { earlier } = recovery;
  const { claimName } = rootDiskOf(vm, earlier.placement);
  const store = (filesToCarry?: string[]): Promise<unknown> =>
    writeStatus(ports, vm, { ...vm.status, recovery: { ...recovery, earlier: { ...earlier, filesToCarry } } });
  const refusal = await expandClaim(context);
  const isGone = claimName !== undefined && (await findVolumeClaim(context, claimName)) === undefined;
  const outcome = isGone
    ? { problem: `PersistentVolumeClaim ${claimName}, which had the data disks, is gone`, isLasting: true }
    : await runPod(context, earlier);
  if (outcome === undefined) return;
  if (outcome === 'succeeded') return void (await store());
  const problem = refusal === undefined ? outcome.problem : `${outcome.problem}. ${refusal}`;
  const { rest, ...cause } = resolveCarryFailure(vm, { ...outcome, problem });
  if (rest === undefined) throw new StepError(cause);
  // The pod has the earlier names as its arguments.
  const pod = instance.pod && (await findObject(connection.client, pods, carryPodRef(instance.pod)));
  if (pod !== undefined) await remove(connection.client, pods, pod.metadata, { uid: pod.metadata.uid });
  await store(rest.length === 0 ? undefined : rest);
  recordVmEvent(ports, vm, 'Warning', cause);
}

/** The claim that an undo returns to is too small for a disk that has grown. Returns a refusal, as the files may still fit. */
async function expandClaim({ connection, vm, instance }: StepContext): Promise<string | undefined> {
  try {
    await connection.provider.expandClaim(vm, instance);
    return undefined;
  } catch (error) {
    if (error instanceof StepError) return error.message;
    throw error;
  }
}

/** Undefined while the pod works. One that has succeeded is deleted first, and finds its work done if it is created again. */
async function runPod(
  { ports, connection: { client }, vm, instance }: StepContext,
  earlier: EarlierDisks,
): Promise<'succeeded' | CarryFailure | undefined> {
  const { pod: owner, runtime } = instance;
  if (owner === undefined || runtime === undefined) return undefined;
  const ref = carryPodRef(owner);
  const pod = await findObject(client, pods, ref);
  if (pod === undefined) {
    await withLimitRanges(
      client,
      ref.namespace ?? '',
      (limitRanges) => ensure(client, pods, renderCarryPod({ vm, earlier, owner, runtime, limitRanges })),
      `Pod ${ref.name}`,
    );
    return undefined;
  }
  // An undo gives the VM's pod an earlier name again.
  const isOwn = pod.metadata.ownerReferences?.[0]?.uid === owner.metadata.uid;
  if (!isOwn || isTerminal(ownTaskPod(pod))) await remove(client, pods, ref, { uid: pod.metadata.uid });
  if (!isOwn) return undefined;
  return ownTaskPod(pod).status?.phase === 'Succeeded'
    ? 'succeeded'
    : findCarryFailure(vm, instance, pod, ports.nowMs());
}
