/** Derives the phase from the observation. No decision depends on the phase. */

import type { VmPhase } from '../../crds/compute/compute-node-status.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { conditionOf, isTerminal, isTerminating } from '../pods/predicates.ts';
import { findAttachmentProblem } from './attachment.ts';
import { explainAwaitedBackup } from './backup/last-backup.ts';
import { summarizeRestore } from './backup/restored-vm.ts';
import { explainCdBoot } from './cdrom.ts';
import { explainUnschedulable, findMountProblem } from './disks/claim-problems.ts';
import { pointsAtAnotherVmsDisk } from './disks/disk.ts';
import { WAITING_FOR_DISK } from './disks/take-back.ts';
import { isWarningPhase } from './event-actions.ts';
import { isGuestFault } from './guest-faults.ts';
import { agentExitedAtMs, findGuestProbe, findUnreadyCause } from './guest-readiness.ts';
import { explainEvictedVm } from './migration/cordon.ts';
import { explainHeldStart } from './migration/disk-only.ts';
import { explainStuckPeer } from './migration/peer.ts';
import { summarizeHandover } from './migration/summary.ts';
import { ABANDON_ANNOTATION, AGENT_CONTAINER } from './names.ts';
import { type Instance, isPlaced, type Vm, type VmObservation } from './observation.ts';
import { ownVmPod } from './pod/own-pod.ts';
import { findContainerProblem } from './pod-problems.ts';
import { awaitsRecovery } from './pod-replacement.ts';
import { DISK_MISSING, type PowerStatus } from './protocol.ts';
import { currentBuild, isFilling } from './rebuild/source.ts';
import { summarizeCarry } from './restore/carry.ts';
import { adviseUndo } from './restore/earlier-disks.ts';
import { activeRestore } from './restore/record.ts';
import { summarizeRecovery, withRecoveryAdvice } from './restore/recover.ts';
import { restoreStateOf } from './restore/state.ts';
import { summarizeRepositoryRestore } from './restore/summary.ts';

export interface Summary extends Partial<Cause> {
  phase: VmPhase;
  /** The reason needs nobody's attention, however long it lasts. */
  isExpected?: boolean;
}

export const DELETION_BLOCKED = 'DeletionBlocked';

/** How long a pod may be unready while its agent last reported a running guest. This covers a restart of the agent. */
const AGENT_GRACE_MS = 60_000;

export function summarize(vm: Vm, observation: VmObservation, nowMs: number): Summary {
  const summary = summarizeState(vm, observation, nowMs);
  const isStuck = isWarningPhase(summary.phase) || summary.reason === 'Unschedulable';
  const canGiveUp = isFilling(vm) || restoreStateOf(vm).stage === 'copyingInPlace';
  if (!isStuck || observation.kind === 'stale' || !canGiveUp) return summary;
  return { ...summary, message: [summary.message?.replace(/\.$/, ''), adviseUndo(vm)].filter(Boolean).join('. ') };
}

function summarizeState(vm: Vm, observation: VmObservation, nowMs: number): Summary {
  const { phase = 'Pending', reason, message, stepError, power } = vm.status;
  const unreachable = findUnreachable(vm, observation);
  const stuckPeer = observation.kind === 'instance' ? explainStuckPeer(vm, observation) : undefined;
  const awaited = observation.kind === 'instance' ? explainAwaitedBackup(vm, observation) : undefined;
  if (isTerminating(vm)) return summarizeDeletion(unreachable ?? stuckPeer, stepError ?? awaited);
  if (pointsAtAnotherVmsDisk(vm))
    return failed({
      reason: 'DiskLocked',
      message: `status.placement refers to the disk of ComputeNode ${vm.status.placement?.owner}`,
    });
  if (observation.kind === 'stale') return { phase, reason, message };
  if (stepError?.reason === WAITING_FOR_DISK)
    return { phase: 'Pending', reason: stepError.reason, message: stepError.message };
  const restore =
    summarizeRecovery(vm, observation) ??
    (observation.kind === 'instance' ? summarizeCarry(vm, observation) : undefined) ??
    summarizeRestore(vm, observation) ??
    summarizeRepositoryRestore(vm, observation, nowMs);
  if (restore !== undefined) return restore;
  const hasPod = observation.kind === 'instance' && observation.pod !== undefined;
  // While there is a pod, the phase describes the guest, and a failing step shows only in `status.stepError`.
  if (stepError !== undefined && !hasPod) return failed(stepError);
  if (unreachable !== undefined) return { phase: 'Unknown', ...withRecoveryAdvice(vm, observation, unreachable) };
  const held = observation.kind === 'instance' && isPlaced(vm) ? explainHeldStart(vm, observation) : undefined;
  if (held !== undefined) return failed(held);
  if (observation.kind === 'instance')
    return (isPlaced(vm) && summarizeHandover(vm, observation)) || summarizeInstance(vm, observation, nowMs);
  return power.state === 'Running' || activeRestore(vm)
    ? { phase: 'Pending' }
    : { phase: 'Stopped', reason: 'NeverStarted' };
}

export function findUnreachable({ status }: Vm, observation: VmObservation): Cause | undefined {
  if (observation.kind === 'unreachable') return { reason: observation.reason, message: observation.message };
  if (observation.kind !== 'instance' || observation.node === 'Ready') return undefined;
  const problem = observation.node === 'Missing' ? 'does not exist' : 'is not ready';
  return { reason: 'NodeUnreachable', message: `Node ${status.placement?.node} ${problem}` };
}

function summarizeDeletion(unreachable: Cause | undefined, stepError: Cause | undefined): Summary {
  if (unreachable === undefined)
    return { phase: 'Terminating', reason: stepError?.reason, message: stepError?.message };
  const advice = `To leave the pod and the disk behind, annotate the ComputeNode with ${ABANDON_ANNOTATION}=true`;
  return { phase: 'Terminating', reason: DELETION_BLOCKED, message: `${unreachable.message}. ${advice}` };
}

const failed = ({ reason, message }: Partial<Cause>): Summary => ({
  phase: reason === DISK_MISSING ? 'Lost' : 'Failed',
  reason,
  message,
});

function summarizeInstance(vm: Vm, instance: Instance, nowMs: number): Summary {
  const { pod, agent, runtime, failedNodeAgent } = instance;
  if (pod === undefined && awaitsRecovery(vm))
    return {
      phase: 'Lost',
      reason: 'PodLost',
      message: 'The pod is gone and spec.recoveryPolicy is Manual. Start the VM to reattach its disk',
    };
  if (vm.status.placement?.state === 'Releasing' && pod?.spec.nodeName !== undefined)
    return { phase: 'Provisioning', message: 'Replacing the empty storage of spec.root' };
  const evicted = explainEvictedVm(vm, instance);
  if (evicted !== undefined) return { phase: 'Stopped', ...evicted };
  if (pod === undefined && runtime === undefined)
    return {
      phase: 'Provisioning',
      reason: 'NodeAgentNotReady',
      message: `The node agent on ${vm.status.placement?.node} is not ready${failedNodeAgent ? `: ${failedNodeAgent.message}` : ''}`,
    };
  if (pod === undefined) return { phase: 'Provisioning' };
  if (isTerminating(pod)) return { phase: 'Stopping', reason: 'PodTerminating' };
  if (isTerminal(pod)) return { phase: 'Provisioning', reason: 'PodFailed', message: pod.status?.message };
  const scheduled = conditionOf(pod, 'PodScheduled');
  if (scheduled?.status === 'False')
    return {
      phase: 'Provisioning',
      reason: 'Unschedulable',
      message: explainUnschedulable(vm, instance, scheduled.message),
    };
  const { placement } = vm.status;
  const noSandbox = findAttachmentProblem(vm, pod, nowMs) ?? (placement && findMountProblem(vm, placement, pod, nowMs));
  if (noSandbox !== undefined) return { phase: 'Provisioning', ...noSandbox };
  const problem = findContainerProblem(pod, currentBuild(vm).image?.containerDisk);
  // A failing agent does not stop the guest.
  if (problem !== undefined && agent?.state !== 'running') return failed(problem);
  return agent === undefined ? summarizeUnreported(pod, nowMs) : summarizeAgent(vm, pod, agent, nowMs);
}

function summarizeUnreported({ metadata, status }: Pod, nowMs: number): Summary {
  const agent = status?.initContainerStatuses?.find(({ name }) => name === AGENT_CONTAINER);
  const isOverdue = nowMs - Date.parse(agent?.state?.running?.startedAt ?? '') > AGENT_GRACE_MS;
  const message = `The agent has not reported. Check that NetworkPolicies let pod ${metadata.name} reach the API server`;
  return isOverdue ? { phase: 'Unknown', reason: 'AgentUnresponsive', message } : { phase: 'Provisioning' };
}

const AGENT_PHASES = {
  provisioning: 'Provisioning',
  starting: 'Starting',
  stopping: 'Stopping',
  restarting: 'Restarting',
  stopped: 'Stopped',
} as const;

function summarizeAgent(vm: Vm, pod: Pod, agent: PowerStatus, nowMs: number): Summary {
  const { state, reason, message } = agent;
  const { status } = vm;
  const { power } = status;
  if (state === 'failed' || state === 'paused') return failed(agent);
  if (state === 'stopped' && power.state === 'Running' && agent.sequence < power.sequence) return { phase: 'Starting' };
  if (state !== 'running') return { phase: AGENT_PHASES[state], reason, message };
  const probe = findGuestProbe(pod);
  const hasFault = isGuestFault(reason);
  const silentSinceMs = probe === undefined && !hasFault ? unreadySinceMs(pod, agent) : agentExitedAtMs(pod);
  if (silentSinceMs !== undefined && nowMs - silentSinceMs > AGENT_GRACE_MS)
    return {
      phase: 'Unknown',
      reason: 'AgentUnresponsive',
      message: `The agent last reported a running guest, but pod ${pod.metadata.name} is not ready`,
    };
  if (power.state === 'Stopped') return { phase: 'Stopping' };
  if (power.restart?.result === 'Pending') return { phase: 'Restarting' };
  if (hasFault) return { phase: 'Running', reason, message };
  const onCd = agent.isFromCd ? explainCdBoot(vm) : undefined;
  const unready = probe && findUnreadyCause(pod, probe, agent, nowMs);
  if (unready !== undefined)
    return {
      phase: 'Running',
      ...unready,
      ...(onCd && { message: `${unready.message}. ${onCd.message}`, isExpected: true }),
    };
  const isUp =
    probe !== undefined || conditionOf(ownVmPod(pod), 'Ready')?.status === 'True' || status.phase === 'Running';
  return isUp ? { phase: 'Running', ...onCd } : { phase: 'Starting' };
}

function unreadySinceMs(pod: Pod, { since }: PowerStatus): number | undefined {
  const ready = conditionOf(ownVmPod(pod), 'Ready');
  if (ready?.status === 'True') return undefined;
  return Math.max(Date.parse(since), Date.parse(ready?.lastTransitionTime ?? since));
}

export function toOpenStackStatus(phase: VmPhase, { status: { bootCount, power } }: Vm): string {
  const off = bootCount === 0 ? 'BUILD' : 'SHUTOFF';
  const statuses: Record<VmPhase, string> = {
    Pending: 'BUILD',
    Provisioning: off,
    Starting: power.sequence === 1 && bootCount <= 1 ? 'BUILD' : off,
    Running: 'ACTIVE',
    Stopping: 'ACTIVE',
    Stopped: 'SHUTOFF',
    Restarting: power.restart?.mode === 'Hard' ? 'HARD_REBOOT' : 'REBOOT',
    Failed: 'ERROR',
    Lost: 'ERROR',
    Unknown: 'UNKNOWN',
    Terminating: 'DELETED',
  };
  return statuses[phase];
}
