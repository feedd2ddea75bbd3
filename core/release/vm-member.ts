/** Judges a VM as a member of a Release, which restarts it once to apply a change of its spec or an upgrade. */
import type { Command } from '../../crds/command.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import type { ReleaseStatus } from '../../crds/release/status.ts';
import { createdAtMs, isFinished, OUTCOME_UNKNOWN } from '../commands/lifetime.ts';
import { hashMachines, listChangedFields, needsSameAddress } from '../compute-node/machine-change.ts';
import { activeMigration } from '../compute-node/migration/record.ts';
import { allowsRebuild, currentBuild, idOf } from '../compute-node/rebuild/source.ts';
import { type RebuildState, rebuildStateOf } from '../compute-node/rebuild/state.ts';
import { findCondition } from '../util/conditions.ts';
import type { Judgment, Member } from './types.ts';

type Verdict = Pick<Judgment, 'state' | 'cause' | 'deadline'>;

/** The default progress deadline of a Deployment. */
const DEFAULT_DEADLINE_SECONDS = 600;

/** After an outage of Holdfast, a VM's status can be as old as the outage. This is its time to catch up. */
const REFRESH_MS = 30_000;

/** These take as long as the disk is large, and fail by themselves if they stall. A containerDisk is pulled without a reason. */
const BUSY_REASONS: readonly string[] = ['', 'Recovering', 'CopyingDataDisks', 'ImportingImage'];

const NEEDS_STOP = 'a new pod may not have its static address: see its condition RestartRequired';

const conditionOf = ({ status }: ComputeNode, type: string): Condition | undefined =>
  findCondition(status?.conditions, type);
const isReady = (vm: ComputeNode): boolean => conditionOf(vm, 'Ready')?.status === 'True';
const transitionMs = (condition: Condition | undefined): number => Date.parse(condition?.lastTransitionTime ?? '');
const placedAtMs = ({ status }: ComputeNode): number => Date.parse(status?.placement?.placedAt ?? '');
const describePhase = ({ status }: ComputeNode): string => status?.reason ?? status?.phase ?? 'Pending';

/** A guest can also power itself off. */
const isOff = ({ status }: ComputeNode): boolean => status?.power?.state === 'Stopped' || status?.phase === 'Stopped';

const deadlineMsOf = ({ spec }: ComputeNode): number =>
  (spec.progressDeadlineSeconds ?? DEFAULT_DEADLINE_SECONDS) * 1000;

/** What a stage must test. A URL can hold credentials, so the checksum stands for it. */
export function listVmImages({ spec: { root, image, userDataSecretRef: secret } }: ComputeNode): string[] {
  if (root.onImageChange !== 'Rebuild') return [];
  const name = image?.containerDisk ?? (image?.sha256 && `sha256:${image.sha256}`);
  return [name ?? [], secret ? `the user data ${secret.name}/${secret.key}` : []].flat();
}

export function judgeVm(vm: ComputeNode, lastCommand: Command | undefined): Judgment {
  const { generation } = vm.metadata;
  const rebuild = allowsRebuild(vm) ? rebuildStateOf(vm) : undefined;
  const base = {
    revision: String(generation),
    ...hashMachines(vm),
    isServing: !isOff(vm) && isReady(vm),
    isAvailable: isOff(vm) || isReady(vm),
    isAborted: rebuild === 'returning' || rebuild === 'aborted',
    rebuild,
    disk: rebuild && idOf(currentBuild(vm)),
    lacksProbe: vm.spec.readinessProbe === undefined,
  };
  const restart = lastCommand?.spec.verb === 'restart' ? judgeRestart(vm, lastCommand) : undefined;
  const isRetrying = restart?.state === 'Updating' && createdAtMs(lastCommand!) > placedAtMs(vm);
  const exchange = rebuild && judgeRebuild(vm, rebuild, isRetrying ? restart : undefined);
  if (exchange !== undefined) return { ...base, ...exchange };
  if (restart?.state === 'Updating' || vm.status?.observedGeneration === generation)
    return { ...base, ...(restart ?? judgeChange(vm)) };
  const cause = vm.status?.power === undefined ? describePhase(vm) : undefined;
  return { ...base, state: 'Pending', cause, hadFailed: restart?.state === 'Failed' };
}

/** A judgment depends only on the objects, so that it can be kept until they change. This adds the time. */
export function applyDeadline(member: Member, nowMs: number, { revisions }: ReleaseStatus = {}): Member {
  const { id, deadline } = member;
  if (deadline === undefined) return member;
  const { unreadySince = '', overdueSince = '' } = revisions?.find((each) => each.member === id) ?? {};
  const { atMs = 0, afterMs, cause } = deadline;
  const isOverdue = nowMs >= atMs && (afterMs === undefined || nowMs >= Date.parse(unreadySince) + afterMs);
  if (!isOverdue) return member;
  return { ...member, isOverdue, ...(nowMs >= Date.parse(overdueSince) + REFRESH_MS && { state: 'Failed', cause }) };
}

/**
 * An exchange of the root disk lasts until the guest is ready, whoever began it, and even if the spec is reverted meanwhile.
 * The next VM must wait for it. `retry` is the verdict on a restart that was sent since.
 */
function judgeRebuild(vm: ComputeNode, rebuild: RebuildState, retry: Verdict | undefined): Verdict | undefined {
  const { phase, reason = '', power, recovery } = vm.status ?? {};
  const isFilling = rebuild === 'rebuilding' || rebuild === 'returning';
  const isDownSinceThen = !isReady(vm) && transitionMs(conditionOf(vm, 'Ready')) <= placedAtMs(vm);
  const isAborted = rebuild === 'returning' || rebuild === 'aborted';
  const required = conditionOf(vm, 'RestartRequired');
  // A later change may be the fix without which the guest never gets ready.
  const isChanged = !isAborted && required?.reason === 'SpecChanged' && transitionMs(required) >= placedAtMs(vm);
  const isBooting = recovery?.cause === 'Rebuild' && rebuild !== 'pending' && !isChanged && isDownSinceThen;
  if (power?.state === 'Stopped' || !(isFilling || isBooting))
    return isAborted ? { state: 'Failed', cause: 'its image was aborted' } : undefined;
  const cause = `not ready after its ${isAborted ? 'abort' : 'rebuild'}: ${describePhase(vm)}`;
  if (phase === 'Failed') return retry ?? { state: 'Failed', cause };
  const isBusy = isFilling && (phase === 'Stopping' || (phase === 'Provisioning' && BUSY_REASONS.includes(reason)));
  return { state: 'Updating', deadline: isBusy ? undefined : { ...retry?.deadline, afterMs: deadlineMsOf(vm), cause } };
}

/**
 * Returns undefined if the Command had no effect, has done its work, or a user has sent a later request. Anything else
 * must keep the VM from `Waiting`, in which it would be restarted again.
 */
function judgeRestart(vm: ComputeNode, command: Command): Verdict | undefined {
  const { power, phase } = vm.status ?? {};
  const allowedMs = vm.spec.terminationGracePeriodSeconds * 1000 + deadlineMsOf(vm);
  const updating = (sinceMs: number, cause: string): Verdict => ({
    state: 'Updating',
    deadline: { atMs: sinceMs + allowedMs, cause },
  });
  if (!isFinished(command)) return updating(createdAtMs(command), 'no controller has answered its restart');
  const sentAtMs = Date.parse(command.status?.completionTime ?? '');
  const sequence = findSequence(vm, command, sentAtMs);
  if (power === undefined || sequence === undefined || power.sequence > sequence) return undefined;
  const notBack = `not ready after its restart: ${describePhase(vm)}`;
  // The Command and the VM arrive on separate watches, so the VM may not show the request yet.
  if (power.sequence < sequence) return updating(sentAtMs, notBack);
  const required = conditionOf(vm, 'RestartRequired');
  // A condition that began after the restart is about a later change, which may be the fix for a failure.
  const isChangedAgain = transitionMs(required) > sentAtMs;
  if (isChangedAgain && power.restart?.result !== 'Pending') return undefined;
  const isDown = !isReady(vm) && !(transitionMs(conditionOf(vm, 'Ready')) > sentAtMs + allowedMs);
  // Until the agent has seen the request, a failure can be the one that the restart is meant to end.
  if (isDown && phase === 'Failed' && power.observedSequence === sequence) return { state: 'Failed', cause: notBack };
  if (isDown && power.state === 'Running') return updating(sentAtMs, notBack);
  return isOff(vm) ? undefined : findUnapplied(vm, command);
}

/** The number of the Command's request. If that is unknown, it counts as the latest one until a user sends another. */
function findSequence({ status }: ComputeNode, command: Command, sentAtMs: number): number | undefined {
  if (command.status?.reason !== OUTCOME_UNKNOWN) return command.status?.sequence;
  return Date.parse(status?.power?.lastCommandAt ?? '') > sentAtMs ? undefined : status?.power?.sequence;
}

function findUnapplied(vm: ComputeNode, command: Command): Verdict | undefined {
  if (vm.status?.refusedChange !== undefined)
    return { state: 'Failed', cause: 'its change was taken back: see its condition ChangeBlocked' };
  if (conditionOf(vm, 'RestartRequired') === undefined) return undefined;
  const isUnknown = command.status?.reason === OUTCOME_UNKNOWN;
  const problem = isUnknown ? 'the outcome of its restart is unknown' : 'its restart did not apply the change';
  return { state: 'Failed', cause: `${problem}: restart it yourself` };
}

function judgeChange(vm: ComputeNode): Verdict {
  const { placement, power, phase } = vm.status ?? {};
  // A stopped VM takes every change at its next start.
  if (isOff(vm) || placement === undefined) return { state: 'Current' };
  const obstacle = findLastingObstacle(vm);
  const required = conditionOf(vm, 'RestartRequired')?.reason;
  // The condition appears only once the change has its reservation, which is after `observedGeneration` has risen.
  if (required !== 'SpecChanged' && (listChangedFields(vm, placement).length > 0 || rebuildStateOf(vm) === 'pending'))
    return obstacle === undefined ? { state: 'Pending' } : { state: 'Unmanaged', cause: obstacle };
  if (required === undefined) return { state: 'Current' };
  const upgrade = required === 'SpecChanged' ? undefined : required;
  const cause = upgrade !== undefined && needsSameAddress(vm) ? NEEDS_STOP : obstacle;
  if (cause !== undefined) return { state: 'Unmanaged', cause };
  if (power?.restart?.result === 'Pending') {
    const deadline = { atMs: Date.parse(power.restart.notAfter), cause: `still restarting: ${describePhase(vm)}` };
    return { state: 'Updating', deadline };
  }
  if (vm.status?.activeCopy !== undefined) return { state: 'Pending', cause: 'a backup is under way' };
  if (activeMigration(vm) !== undefined) return { state: 'Pending', cause: 'a migration is under way' };
  // A request to an unreachable VM would be carried out at any later time, whatever the windows say.
  const takesRequests = phase === 'Running' || phase === 'Failed';
  return takesRequests ? { state: 'Waiting', cause: upgrade } : { state: 'Pending', cause: describePhase(vm) };
}

/** Why a restart would reboot the guest without applying the change. */
function findLastingObstacle(vm: ComputeNode): string | undefined {
  const blocked = conditionOf(vm, 'ChangeBlocked')?.reason;
  if (blocked !== undefined && blocked !== 'NodeAgentNotReady') return `its change is blocked: ${blocked}`;
  if (conditionOf(vm, 'DiskAtRisk') !== undefined) return 'its pod cannot be replaced: see its condition DiskAtRisk';
  const isMoving = conditionOf(vm, 'Placed')?.reason === 'MovePending';
  return isMoving ? 'a restart does not apply spec.placement.nodeName: stop it, then start it' : undefined;
}
