/** The kinds of object that a command takes, for completion and for suggestions. */
import type { Command } from 'commander';
import { isAuditedKind } from '../../workers/audit/scope.ts';
import { isBackupKind, isWorkloadKind, type ObjectKind } from '../client/kinds.ts';
import { isWorkloadOrRelease } from './targets.ts';

export type KindFilter = (kind: ObjectKind) => boolean;

/** By the name of the first argument. */
const KIND_FILTERS: Readonly<Record<string, KindFilter>> = {
  'kind[/name]': () => true,
  'audited-kind[/name]': isAuditedKind,
  'kind/name': isWorkloadOrRelease,
  'object/name': (kind) => isWorkloadOrRelease(kind) || isBackupKind(kind),
  'target/name': (kind) => isWorkloadOrRelease(kind) || kind === 'PlayerGuard',
  'workload/name': isWorkloadKind,
  'gd/name': (kind) => kind === 'GameDeployment',
  'deploy/name': (kind) => kind === 'Deployment',
};

/** Undefined unless the first argument begins with a kind. */
export const findKindFilter = ({ registeredArguments: [first] }: Command): KindFilter | undefined =>
  KIND_FILTERS[first?.name() ?? ''];
