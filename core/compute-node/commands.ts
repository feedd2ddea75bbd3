/** The commands of a VM, and the validation of their input. Any Temporal client can send any payload. */
import type { PowerMode } from './protocol.ts';

export const POWER_COMMANDS = ['start', 'stop', 'restart'] as const;
export type PowerCommandName = (typeof POWER_COMMANDS)[number];

export interface PowerCommandInput {
  /** Defaults to `Soft`. */
  mode?: PowerMode;
  /** Defaults to `spec.terminationGracePeriodSeconds`. */
  gracePeriodSeconds?: number;
  /** Only `start` and `restart`: that one boot puts the CD first. */
  cd?: boolean;
  /** Only from a Release: no stage has passed with the root disk that a rebuild would replace. */
  untested?: boolean;
  by?: string;
  reason?: string;
}

export interface PowerCommand extends PowerCommandInput {
  name: PowerCommandName;
  /** Strictly increasing within a workflow, so it also identifies the command. */
  atMs: number;
}

const MIGRATION_COMMANDS = ['migrate', 'abortMigration'] as const;
export type MigrationCommandName = (typeof MIGRATION_COMMANDS)[number];

/** The result's `sequence` is that of `status.migration`. */
export interface MigrationCommandInput extends Pick<PowerCommandInput, 'by' | 'reason'> {
  /** Only `migrate`. Defaults to the best node. */
  node?: string;
  /** Only `migrate`: reboot a running guest once instead of migrating it live. */
  restart?: boolean;
  /** Only `abortMigration`: take the disk back from a target whose node is fenced. */
  force?: boolean;
}

export interface MigrationCommand extends MigrationCommandInput {
  name: MigrationCommandName;
  atMs: number;
}

/** The result's `sequence` is that of `status.recovery`. */
export interface RecoverCommandInput extends Pick<PowerCommandInput, 'by' | 'reason'> {
  /** The dead node. A command that arrives after the VM has been recovered is therefore refused. */
  node: string;
  /** Required if a disk was on that node. */
  backup?: string;
  /** Confirms that the machine is off. Required if its Node is deleted. */
  force?: boolean;
}

export interface RecoverCommand extends RecoverCommandInput {
  name: 'recover';
  atMs: number;
}

const RESTORE_COMMANDS = ['restore', 'undoRestore'] as const;
export type RestoreCommandName = (typeof RESTORE_COMMANDS)[number];

/** The result's `sequence` is that of `status.recovery`. */
export interface RestoreCommandInput extends Pick<PowerCommandInput, 'by' | 'reason'> {
  /** Required for `restore`, and only for that. */
  backup?: string;
}

export interface RestoreCommand extends RestoreCommandInput {
  name: RestoreCommandName;
  atMs: number;
}

export const REBUILD_COMMANDS = ['abort', 'retry'] as const;
export type RebuildCommandName = (typeof REBUILD_COMMANDS)[number];

/** The result's `sequence` is that of `status.recovery`, or 0. */
export interface RebuildCommand extends Pick<PowerCommandInput, 'by' | 'reason'> {
  name: RebuildCommandName;
  atMs: number;
}

export type VmCommand = PowerCommand | MigrationCommand | RecoverCommand | RestoreCommand | RebuildCommand;
export type VmCommandInput = PowerCommandInput | MigrationCommandInput | RecoverCommandInput | RestoreCommandInput;

export const VM_COMMANDS: readonly VmCommand['name'][] = [
  ...POWER_COMMANDS,
  ...MIGRATION_COMMANDS,
  'recover',
  ...RESTORE_COMMANDS,
  ...REBUILD_COMMANDS,
];

export const isMigrationCommand = (command: VmCommand): command is MigrationCommand =>
  MIGRATION_COMMANDS.some((name) => name === command.name);

export const isRestoreCommand = (command: VmCommand): command is RestoreCommand =>
  RESTORE_COMMANDS.some((name) => name === command.name);

export const isRebuildCommand = (command: VmCommand): command is RebuildCommand =>
  REBUILD_COMMANDS.some((name) => name === command.name);

/** An accepted command is carried out once `status.power.observedSequence` reaches `sequence` and the phase settles. */
export type PowerCommandResult = { accepted: true; sequence: number } | { accepted: false; message: string };

export const MAX_GRACE_SECONDS = 3600;
const MAX_TEXT_LENGTH = 200;

/** Returns the input, or an error message. Unknown fields are errors, so that a typo cannot change how a VM stops. */
export function parsePowerCommandInput(value: unknown): PowerCommandInput | string {
  if (value === undefined || value === null) return {};
  if (typeof value !== 'object' || Array.isArray(value)) return 'The input must be an object such as {"mode":"Hard"}';
  const { mode, gracePeriodSeconds, cd, untested, by, reason, ...rest } = value as Record<string, unknown>;
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined)
    return `Unknown field "${toText(unknown)}": use mode, gracePeriodSeconds, cd, by or reason`;
  if (mode !== undefined && mode !== 'Soft' && mode !== 'Hard') return 'mode must be Soft or Hard';
  if (gracePeriodSeconds !== undefined && !isGracePeriod(gracePeriodSeconds))
    return `gracePeriodSeconds must be a whole number from 0 to ${MAX_GRACE_SECONDS}`;
  if (cd !== undefined && typeof cd !== 'boolean') return 'cd must be true or false';
  if (untested !== undefined && typeof untested !== 'boolean') return 'untested must be true or false';
  return { mode, gracePeriodSeconds, cd, untested, by: toText(by), reason: toText(reason) };
}

/** Like `parsePowerCommandInput`. */
export function parseMigrationCommandInput(name: MigrationCommandName, value: unknown): MigrationCommandInput | string {
  if (value === undefined || value === null) return {};
  if (typeof value !== 'object' || Array.isArray(value))
    return 'The input must be an object such as {"reason":"upgrade"}';
  const fields = [...(name === 'migrate' ? ['node', 'restart'] : ['force']), 'by', 'reason'];
  const unknown = Object.entries(value).find(([key, field]) => field !== undefined && !fields.includes(key));
  if (unknown !== undefined) return `Unknown field "${toText(unknown[0])}": use ${fields.join(', ')}`;
  const { node, restart, force, by, reason } = value as Record<string, unknown>;
  if (node !== undefined && !isObjectName(node)) return 'node must be the name of a node';
  if (restart !== undefined && typeof restart !== 'boolean') return 'restart must be true or false';
  if (force !== undefined && typeof force !== 'boolean') return 'force must be true or false';
  return { node, restart, force, by: toText(by), reason: toText(reason) };
}

/** Like `parsePowerCommandInput`. */
export function parseRecoverCommandInput(value: unknown): RecoverCommandInput | string {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    return 'The input must be an object such as {"node":"node-1","backup":"db-monday"}';
  const { node, backup, force, by, reason, ...rest } = value as Record<string, unknown>;
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined) return `Unknown field "${toText(unknown)}": use node, backup, force, by or reason`;
  if (!isObjectName(node)) return 'node must be the name of the dead node';
  if (backup !== undefined && !isObjectName(backup)) return 'backup must be the name of a ComputeNodeBackup';
  if (force !== undefined && typeof force !== 'boolean') return 'force must be true or false';
  return { node, backup, force, by: toText(by), reason: toText(reason) };
}

/** Like `parsePowerCommandInput`. */
export function parseRestoreCommandInput(
  name: RestoreCommandName | RebuildCommandName,
  value: unknown,
): RestoreCommandInput | string {
  const input = value ?? {};
  const isUndo = name !== 'restore';
  if (typeof input !== 'object' || Array.isArray(input))
    return `The input must be an object such as ${isUndo ? '{"reason":"wrong day"}' : '{"backup":"db-monday"}'}`;
  const fields = [...(isUndo ? [] : ['backup']), 'by', 'reason'];
  const unknown = Object.entries(input).find(([key, field]) => field !== undefined && !fields.includes(key));
  if (unknown !== undefined) return `Unknown field "${toText(unknown[0])}": use ${fields.join(', ')}`;
  const { backup, by, reason } = input as Record<string, unknown>;
  const common = { by: toText(by), reason: toText(reason) };
  if (isUndo) return common;
  return isObjectName(backup) ? { ...common, backup } : 'backup must be the name of a ComputeNodeBackup';
}

const isObjectName = (value: unknown): value is string =>
  typeof value === 'string' && /^[a-z0-9][-a-z0-9.]{0,252}$/.test(value);

const isGracePeriod = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) <= MAX_GRACE_SECONDS;

const toText = (value: unknown): string | undefined =>
  typeof value === 'string' ? value.slice(0, MAX_TEXT_LENGTH) : undefined;
