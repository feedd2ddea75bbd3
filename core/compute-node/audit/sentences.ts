/** The words of a VM's notes. A request begins with its verb in lower case, like a command, and an outcome with a capital. */
import { describeEditors } from '../../audit/editors.ts';
import { quote } from '../../audit/text.ts';
import { truncateList } from '../../util/truncate.ts';
import type { VmCommand } from '../commands.ts';
import type { BackupFacts, DiskFacts, Requests, Size, VmFacts } from './facts.ts';

type MigrationFacts = NonNullable<VmFacts['migration']>;
type RecoveryFacts = NonNullable<VmFacts['recovery']>;

const name = (value: string | undefined): string => quote(value ?? 'unknown', 63);
const onNode = ({ node }: VmFacts): string => (node === undefined ? '' : ` on node ${name(node)}`);
const because = (reason: string | undefined): string => (reason === undefined ? '' : `: ${name(reason)}`);
const sizeOf = ({ vcpus, memoryMiB }: Size): string => `${vcpus} vCPU${vcpus === 1 ? '' : 's'}, ${memoryMiB} MiB`;
const editorsOf = ({ editors }: VmFacts, ...fields: (keyof Requests)[]): string =>
  describeEditors([...new Set(fields.flatMap((field) => editors[field] ?? []))]);
const stateOf = (facts: VmFacts): string =>
  `the VM is ${facts.phase}${facts.reason ? ` (${name(facts.reason)})` : ''}${onNode(facts)}, with ${sizeOf(facts.size ?? facts.requests)}`;

export function created(facts: VmFacts): string {
  const { requests, restoringFrom } = facts;
  const source = restoringFrom === undefined ? '' : `, from backup ${name(restoringFrom)}`;
  const power = requests.powerState === 'Stopped' ? ', stopped' : '';
  return `Created by ${editorsOf(facts, 'vcpus', 'memoryMiB')}: ${sizeOf(requests)}${source}${power}`;
}

export const firstSeen = (facts: VmFacts): string => `Notes begin here: ${stateOf(facts)}`;

export const continued = (runId: string, facts: VmFacts | undefined): string =>
  `Continues run ${runId}${facts ? `: ${stateOf(facts)}` : ''}`;

/** The command with its arguments. */
export function describeVerb(command: VmCommand): string {
  const fields: { mode?: string; node?: string; backup?: string; restart?: boolean; force?: boolean; name: string } =
    command;
  const { mode, node, backup, restart, force } = fields;
  return [
    mode === 'Hard' && 'hard',
    force && 'forced',
    command.name,
    node && `${command.name === 'recover' ? 'from dead' : 'to'} node ${name(node)}`,
    backup && `${command.name === 'recover' ? 'with' : 'from'} backup ${name(backup)}`,
    restart && 'with a reboot',
    'cd' in command && command.cd && 'from the CD',
  ]
    .filter(Boolean)
    .join(' ');
}

export const refused = (verb: string, message: string): string => `Refused ${verb}: ${quote(message)}`;

export const powerRequested = (facts: VmFacts): string =>
  `${facts.requests.powerState === 'Running' ? 'start' : 'stop'} by ${editorsOf(facts, 'powerState')}, in spec.powerState`;

export const restartRequested = (facts: VmFacts): string =>
  `${facts.restart?.mode === 'Hard' ? 'hard ' : ''}restart by ${editorsOf(facts, 'restartId')}, in spec.restart: ${name(facts.requests.restartId)}`;

export const resizeRequested = (was: Size, facts: VmFacts, fields: (keyof Size)[]): string =>
  `resize by ${editorsOf(facts, ...fields)}: from ${sizeOf(was)} to ${sizeOf(facts.requests)}`;

export function growthRequested(was: Requests, facts: VmFacts): string {
  const fromGiB = was.rootGiB ?? facts.rootGiB;
  return `disk resize by ${editorsOf(facts, 'rootGiB')}: ${fromGiB ? `from ${fromGiB} ` : ''}to ${facts.requests.rootGiB} GiB`;
}

export const moveRequested = (facts: VmFacts): string =>
  `move to node ${name(facts.requests.nodeName)} by ${editorsOf(facts, 'nodeName')}, in spec.placement`;

export const resized = (was: Size, is: Size): string => `Resized from ${sizeOf(was)} to ${sizeOf(is)}`;
export const diskResized = (wasGiB: number, isGiB: number): string =>
  `Root disk resized from ${wasGiB} to ${isGiB} GiB`;
export const changeBlocked = (reason: string): string => `The change of the spec cannot apply${because(reason)}`;

const BOOT_CAUSES = {
  Request: ' as requested',
  Migration: ' for the migration',
  Restore: ' after the restore',
  Undo: ' after the undo',
  Rebuild: ' on another root disk',
  DeadNode: ' after the recovery',
  PodLost: ' by Holdfast, in a new pod',
  Crash: ' by Holdfast, after a crash',
  WatchdogExpired: " by Holdfast, after the guest's watchdog expired",
  LivenessProbeFailed: ' by Holdfast, after the guest failed its liveness probe',
  GuestReboot: ' by the guest',
  GuestShutdown: ' by Holdfast, after the guest shut itself down',
  ContainerStopped: ' by Holdfast, after its container stopped',
} as const;

export type BootCause = keyof typeof BOOT_CAUSES;

export function booted(facts: VmFacts, boot: { boots: number; cause?: BootCause; isRestart: boolean }): string {
  const { boots, cause, isRestart } = boot;
  const verb = isRestart ? 'Restarted' : 'Started';
  const count = `boot${boots > 1 ? `s ${facts.boots - boots + 1} to` : ''} ${facts.boots}${onNode(facts)}`;
  // The agent's report of a quick reboot is overwritten before the controller reads it.
  const unasked = isRestart ? ' without a request, by the guest or with its container' : '';
  return `${verb}${cause === undefined ? unasked : BOOT_CAUSES[cause]} (${count})`;
}

export function stopped({ power, reason }: VmFacts): string {
  if (reason === 'ForcedAfterGrace') return 'Stopped as requested: the power was cut after the grace period';
  if (reason === 'GuestShutdown') return 'Stopped by the guest, which shut itself down';
  if (power.state === 'Stopped') return `Stopped as requested${power.mode === 'Hard' ? ': the power was cut' : ''}`;
  return `Stopped without a request${because(reason)}`;
}

const SKIP_CAUSES: Partial<Record<NonNullable<VmFacts['restart']>['result'], string>> = {
  GuestIgnored: 'the guest ignored the request to shut down',
  NotRunning: 'the VM is stopped',
  Superseded: 'a stop came first',
  Expired: 'the request expired',
};

export const restartSkipped = ({ restart }: VmFacts): string =>
  `Not restarted: ${SKIP_CAUSES[restart?.result ?? 'Pending']}`;

export function problem({ phase, reason, node }: VmFacts): string {
  if (phase === 'Terminating') return `The deletion waits${because(reason)}`;
  if (reason === 'NodeUnreachable') return `The VM's state is unknown: node ${name(node)} is unreachable`;
  return `The VM${phase === 'Unknown' ? "'s state is unknown" : ` is ${phase}`}${because(reason)}`;
}

export const problemEnded = (facts: VmFacts): string =>
  `The problem has ended: the VM is ${facts.phase}${onNode(facts)}`;

export function podLost({ pod, cordon }: VmFacts): string {
  const place = cordon === undefined ? '' : ', on a cordoned node';
  return pod?.disruption === undefined
    ? `The VM's pod ended or was deleted, not by Holdfast${place}`
    : `The VM's pod was evicted${place}${because(pod.disruption)}`;
}

export const migrationBegun = ({ sourceNode }: MigrationFacts, cordon: VmFacts['cordon']): string =>
  `migrate by Holdfast: node ${name(sourceNode)} is ${cordon === 'BeingRemoved' ? 'being removed by an autoscaler' : 'cordoned'}`;

const MIGRATION_MODES = { Live: 'live', Restart: 'with a reboot', Stopped: 'while stopped' } as const;

export function migrationEnded({ state, mode = 'Stopped', sourceNode, targetNode, reason }: MigrationFacts): string {
  const route = `from node ${name(sourceNode)}${targetNode === undefined ? '' : ` to ${name(targetNode)}`}`;
  if (state === 'Completed') return `Migrated ${MIGRATION_MODES[mode]} ${route}`;
  return state === 'Failed' ? `Migration failed ${route}${because(reason)}` : `Migration ${route} gave way to the next`;
}

export const moved = (before: VmFacts, after: VmFacts): string =>
  `Moved from node ${name(before.node)} to ${name(after.node)}, without a copy`;

export const restored = (backup: string | undefined): string => `Restored from backup ${name(backup)}`;

function subjectOf({ cause, backup, node }: RecoveryFacts): string {
  if (cause === 'DeadNode') return `Recovery from dead node ${name(node)}`;
  if (cause === 'Rebuild') return 'Replacement of the root disk';
  return cause === 'Undo' ? 'Undo of the restore' : `Restore from backup ${name(backup)}`;
}

export const recoveryBegun = ({ node }: RecoveryFacts): string =>
  `recover by Holdfast: node ${name(node)} is out of service, and no disk is lost`;

export const recoveryGivenUp = (recovery: RecoveryFacts, { stage }: VmFacts): string =>
  `${subjectOf(recovery)} given up for ${stage === 'Deleting' ? 'the deletion' : 'a later command'}`;

export function recoveryEnded(recovery: RecoveryFacts, facts: VmFacts): string {
  const { cause, state, backup, node, refusal } = recovery;
  if (state === 'Cancelled') {
    if (refusal !== undefined) return `${subjectOf(recovery)} cancelled: ${quote(refusal)}`;
    if (facts.stage === 'Deleting') return recoveryGivenUp(recovery, facts);
    return cause === 'DeadNode'
      ? `${subjectOf(recovery)} cancelled: it is no longer out of service`
      : 'The VM keeps its disks';
  }
  if (cause === 'Rebuild') return `Root disk replaced: ${quote(refusal ?? '')}`;
  if (cause === 'Undo') return 'Restore undone: the VM has its earlier disks again';
  if (cause === 'Restore') return `${restored(backup)}, in place`;
  return `Recovered from dead node ${name(node)} to ${name(facts.node)}${backup ? `, with backup ${name(backup)}` : ''}`;
}

export const backupRequested = ({ name: backup, schedule, editors = [] }: BackupFacts): string =>
  `backup by ${schedule === undefined ? describeEditors(editors) : `schedule ${name(schedule)}`}: ${name(backup)}`;

export function backupEnded({ name: backup, state, repository, reason }: BackupFacts): string {
  if (state === 'Failed') return `Backup failed${because(reason)}, for ${name(backup)}`;
  return `Backup completed: ${name(backup)}, in ${repository === undefined ? 'a claim' : `repository ${name(repository)}`}`;
}

export const backupDropped = ({ name: backup }: BackupFacts): string =>
  `Backup ended without a result, as by its deletion: ${name(backup)}`;

export const DELETION_REQUESTED = 'delete in Kubernetes; only its audit log names the user';

const DISK_OUTCOMES: Record<DiskFacts['outcome'], string> = {
  Retain: 'is kept, by deletionPolicy: Retain',
  LastBackupFailed: 'is kept, because the last backup failed',
  Taken: 'is kept, because another VM has it',
  Existing: 'is kept, because the VM did not create it',
  Deleted: 'is deleted too',
  LeftBehind: 'is left behind, with any pod',
  Gone: 'was to be kept, but is gone',
};

export function deleted(disks: DiskFacts | undefined): string {
  if (disks === undefined) return 'Deleted';
  const { outcome, root, node, dataClaims } = disks;
  const place = node === undefined ? `claim ${name(root)}` : `${name(root)} on node ${name(node)}`;
  const data = dataClaims.length === 0 ? '' : `. The data disks are kept: ${truncateList(dataClaims, 3, name)}`;
  return `Deleted. The root disk ${DISK_OUTCOMES[outcome]} (${place})${data}`;
}

export const deletedByForce = (node: string): string =>
  `Deleted without its finalizer. Any disk and pod are left behind on node ${name(node)}`;
