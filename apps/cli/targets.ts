/** Parses object references on the command line: `gamedeployment/lobby`, `gd lobby`, `hookruns`. */

import { UserFacingError } from '../../core/errors.ts';
import {
  COMPUTE_BACKUP_REPOSITORY,
  COMPUTE_BACKUP_SCHEDULE,
  COMPUTE_DISK,
  COMPUTE_NODE,
  COMPUTE_NODE_BACKUP,
  GAME_DEPLOYMENT,
  GAME_STATEFUL_SET,
  HOOK_RUN,
  IMAGE_LOADER,
  PLAYER_GUARD,
  RELEASE,
} from '../../crds/api.ts';
import { type BackupKind, isBackupKind, isWorkloadKind, type ObjectKind } from '../client/kinds.ts';
import { TARGET_KINDS, type TargetKind } from '../client/overview/types.ts';
import type { WorkloadKind } from '../client/workload/view.ts';

/** A target without a name means all objects of the kind. */
export interface Target {
  kind: ObjectKind;
  name?: string;
}

export const KIND_ALIASES: readonly { kind: ObjectKind; aliases: readonly string[] }[] = [
  { kind: GAME_DEPLOYMENT.kind, aliases: [GAME_DEPLOYMENT.singular, GAME_DEPLOYMENT.plural, 'gd'] },
  { kind: GAME_STATEFUL_SET.kind, aliases: [GAME_STATEFUL_SET.singular, GAME_STATEFUL_SET.plural, 'gsts'] },
  { kind: 'Deployment', aliases: ['deployment', 'deployments', 'deploy'] },
  { kind: HOOK_RUN.kind, aliases: [HOOK_RUN.singular, HOOK_RUN.plural, 'hr', 'hook', 'hooks'] },
  { kind: COMPUTE_NODE.kind, aliases: [COMPUTE_NODE.singular, COMPUTE_NODE.plural, 'vm', 'vms'] },
  { kind: COMPUTE_DISK.kind, aliases: [COMPUTE_DISK.singular, COMPUTE_DISK.plural, 'disk', 'disks'] },
  {
    kind: COMPUTE_NODE_BACKUP.kind,
    aliases: [COMPUTE_NODE_BACKUP.singular, COMPUTE_NODE_BACKUP.plural, 'backup', 'backups'],
  },
  {
    kind: COMPUTE_BACKUP_REPOSITORY.kind,
    aliases: [COMPUTE_BACKUP_REPOSITORY.singular, COMPUTE_BACKUP_REPOSITORY.plural, 'repository', 'repositories'],
  },
  {
    kind: COMPUTE_BACKUP_SCHEDULE.kind,
    aliases: [COMPUTE_BACKUP_SCHEDULE.singular, COMPUTE_BACKUP_SCHEDULE.plural, 'schedule', 'schedules'],
  },
  { kind: IMAGE_LOADER.kind, aliases: [IMAGE_LOADER.singular, IMAGE_LOADER.plural] },
  { kind: RELEASE.kind, aliases: [RELEASE.singular, RELEASE.plural] },
  { kind: PLAYER_GUARD.kind, aliases: [PLAYER_GUARD.singular, PLAYER_GUARD.plural, 'guard', 'guards'] },
];

export class UnknownKindError extends UserFacingError {
  readonly word: string;
  /** No name follows the word, so it may be one itself. */
  readonly isAlone: boolean;

  constructor(word: string, isAlone: boolean) {
    const kinds = KIND_ALIASES.map((entry) => entry.aliases[0]).join(', ');
    super(`Unknown kind "${word}": must be one of ${kinds}`, { exitCode: 2 });
    this.word = word;
    this.isAlone = isAlone;
  }
}

/** Parses `<kind>/<name>`, `<kind> <name>` or `<kind>`. @throws UserFacingError with exit code 2 for other input. */
export function parseTarget(args: readonly string[]): Target {
  const [kindArg = '', name, ...rest] = args.length === 1 ? (args[0] ?? '').split('/') : args;
  const known = KIND_ALIASES.find((entry) => entry.aliases.includes(kindArg.toLowerCase()));
  if (known === undefined) throw new UnknownKindError(kindArg, name === undefined);
  const isMalformed = rest.length > 0 || name === '' || name?.includes('/') === true;
  if (isMalformed)
    throw new UserFacingError(`"${args.join(' ')}" is not a valid object reference: use ${kindArg}/<name>`, {
      exitCode: 2,
    });
  return name === undefined ? { kind: known.kind } : { kind: known.kind, name };
}

/** Parses `gd,gsts`. @throws UserFacingError with exit code 2 unless each is a kind of the overview, without a name. */
export function parseOverviewKinds(arg: string): TargetKind[] {
  const kinds = arg.split(',').map((each) => {
    const { kind, name } = parseTarget([each]);
    const known = TARGET_KINDS.find((candidate) => candidate === kind);
    if (known !== undefined && name === undefined) return known;
    throw new UserFacingError(`"${each}" cannot be listed together with other kinds: use \`holdfast get ${each}\``, {
      exitCode: 2,
    });
  });
  return [...new Set(kinds)];
}

const withArticle = (kind: ObjectKind): string => `${kind === IMAGE_LOADER.kind ? 'An' : 'A'} ${kind}`;

/** Parses `<name>`, or `<kind>/<name>` as `holdfast get` takes it. @throws UserFacingError with exit code 2 otherwise. */
export function parseVmName(arg: string): string {
  const { kind, name } = parseTarget([arg.includes('/') ? arg : `vm/${arg}`]);
  if (kind === COMPUTE_NODE.kind && name !== undefined) return name;
  throw new UserFacingError(`${withArticle(kind)} is not a VM: name a computenode`, { exitCode: 2 });
}

/** Like `parseVmName`, for a ComputeNodeBackup. */
export function parseBackupName(arg: string): string {
  const { kind, name } = parseTarget([arg.includes('/') ? arg : `backup/${arg}`]);
  if (kind === COMPUTE_NODE_BACKUP.kind && name !== undefined) return name;
  throw new UserFacingError(`${withArticle(kind)} is not a backup: see \`holdfast get backups\``, { exitCode: 2 });
}

/** For claims. @throws UserFacingError with exit code 2 unless a GameDeployment is named. */
export function parseGameDeploymentName(args: readonly string[]): string {
  const { kind, name } = parseTarget(args);
  if (kind === GAME_DEPLOYMENT.kind) return requireName(kind, name);
  throw new UserFacingError(`${withArticle(kind)} has no pods to claim: name a gamedeployment`, { exitCode: 2 });
}

export const isWorkloadOrRelease = (kind: ObjectKind): kind is WorkloadKind | 'Release' =>
  isWorkloadKind(kind) || kind === RELEASE.kind;

/** @throws UserFacingError with exit code 2 if the name is missing, or the kind is neither a workload nor Release. */
export function parseWorkloadOrRelease(args: readonly string[]): { kind: WorkloadKind | 'Release'; name: string } {
  const { kind, name } = parseTarget(args);
  if (!isWorkloadOrRelease(kind)) throw hasNoRollouts(kind, 'a gamestatefulset, a deployment or a release');
  return { kind, name: requireName(kind, name) };
}

/** `holdfast rollback` also returns the worlds of a guard. */
export function parseRollbackTarget(args: readonly string[]): {
  kind: WorkloadKind | 'Release' | 'PlayerGuard';
  name: string;
} {
  const { kind, name } = parseTarget(args);
  return kind === PLAYER_GUARD.kind ? { kind, name: requireName(kind, name) } : parseWorkloadOrRelease(args);
}

/** `holdfast status` also follows backups, repositories and schedules. */
export function parseStatusTarget(args: readonly string[]): {
  kind: WorkloadKind | 'Release' | BackupKind;
  name: string;
} {
  const { kind, name } = parseTarget(args);
  return isBackupKind(kind) ? { kind, name: requireName(kind, name) } : parseWorkloadOrRelease(args);
}

/** For commands that change the template. @throws UserFacingError with exit code 2 unless a workload is named. */
export function parseWorkloadTarget(args: readonly string[]): { kind: WorkloadKind; name: string } {
  const { kind, name } = parseTarget(args);
  if (kind === RELEASE.kind) {
    throw new UserFacingError('A Release has no pod template: name one of its members', { exitCode: 2 });
  }
  if (!isWorkloadKind(kind)) throw hasNoRollouts(kind, 'a gamestatefulset or a deployment');
  return { kind, name: requireName(kind, name) };
}

/** It spells out the annotation, because shell completion loads this file and must stay small. */
const GUARD_ADVICE =
  'use `kubectl rollout` on its Deployment or StatefulSet. `holdfast get playerguards` shows what waits.\n' +
  'To let a stop go on after its hook, and cut off the players: kubectl annotate pod POD holdfast.dev/allow-removal=true';

function hasNoRollouts(kind: ObjectKind, others: string): Error {
  const advice = kind === PLAYER_GUARD.kind ? GUARD_ADVICE : `name a gamedeployment, ${others}`;
  return new UserFacingError(`${withArticle(kind)} has no rollouts: ${advice}`, { exitCode: 2 });
}

function requireName(kind: ObjectKind, name: string | undefined): string {
  if (name !== undefined) return name;
  throw new UserFacingError(`Missing name: use ${kind.toLowerCase()}/<name>`, { exitCode: 2 });
}
