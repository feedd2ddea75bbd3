/** Carries the data disks beside a VM's earlier root disk over to its current one. */
import { rootDiskOf } from '../../../core/compute-node/disks/disk.ts';
import { TASK_CONTAINERS } from '../../../core/compute-node/names.ts';
import { carryPodRef, renderCarryPod } from '../../../core/compute-node/pod/carry-pod.ts';
import { ownTaskPod } from '../../../core/compute-node/pod/own-pod.ts';
import { containerStatusOf } from '../../../core/pods/containers.ts';
import { isTerminal } from '../../../core/pods/predicates.ts';
import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure, remove } from '../../../kubernetes/idempotent-writes.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { withLimitRanges } from '../../limit-ranges.ts';
import { StepError } from '../../step-runner.ts';
import { writeStatus } from '../status.ts';
import { findVolumeClaim, type StepContext } from './steps.ts';

/** The workflow repeats the step until `filesToCarry` is gone. @throws StepError while the copy fails. */
export async function carryDataFiles(context: StepContext): Promise<void> {
  const { ports, vm } = context;
  const { recovery } = vm.status;
  if (recovery?.earlier === undefined) return;
  const { earlier } = recovery;
  const { claimName } = rootDiskOf(vm, earlier.placement);
  // The loss of that claim can be the reason for the restore.
  const isGone = claimName !== undefined && (await findVolumeClaim(context, claimName)) === undefined;
  if (!isGone && !(await runPod(context, earlier))) return;
  const carried = { ...recovery, earlier: { ...earlier, filesToCarry: undefined } };
  await writeStatus(ports, vm, { ...vm.status, recovery: carried });
}

/** Returns whether the pod has succeeded. It is deleted first, and one that is created again finds its work done. */
async function runPod({ connection: { client }, vm, instance }: StepContext, earlier: EarlierDisks): Promise<boolean> {
  const { pod: owner, runtime } = instance;
  if (owner === undefined || runtime === undefined) return false;
  const ref = carryPodRef(owner);
  const pod = await findObject(client, pods, ref);
  if (pod === undefined) {
    await withLimitRanges(
      client,
      ref.namespace ?? '',
      (limitRanges) => ensure(client, pods, renderCarryPod({ vm, earlier, owner, runtime, limitRanges })),
      `Pod ${ref.name}`,
    );
    return false;
  }
  // An undo gives the VM's pod an earlier name again.
  const isOwn = pod.metadata.ownerReferences?.[0]?.uid === owner.metadata.uid;
  if (!isOwn || isTerminal(ownTaskPod(pod))) await remove(client, pods, ref, { uid: pod.metadata.uid });
  if (isOwn && ownTaskPod(pod).status?.phase === 'Succeeded') return true;
  const problem = isOwn ? findProblem(pod) : undefined;
  if (problem === undefined) return false;
  throw new StepError({ reason: 'CopyFailed', message: `Pod ${ref.name} cannot copy the data disks: ${problem}` });
}

function findProblem(pod: Pod): string | undefined {
  const { state, lastState } = containerStatusOf(pod, TASK_CONTAINERS.carry) ?? {};
  const end = state?.terminated ?? lastState?.terminated;
  return end?.exitCode ? end.message || end.reason : (state?.waiting?.message ?? pod.status?.message);
}
