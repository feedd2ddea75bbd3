/** Turns the objects of an audit into a visibility query that every store of Temporal accepts. */
import { UserFacingError } from '../../core/errors.ts';
import { namespaceOfWorkflow, objectIdOfWorkflow } from '../../core/util/workflow-id.ts';
import { computeNodeBackupId, computeNodeId, hookRunId, releaseId, workloadId } from '../../workflows/ids.ts';
import type { Run, RunSelection } from './types.ts';

export const AUDITED_KINDS = [
  'GameDeployment',
  'GameStatefulSet',
  'Deployment',
  'Release',
  'HookRun',
  'ComputeNode',
  'ComputeNodeBackup',
  'ComputeDisk',
  'PlayerGuard',
] as const;
type AuditedKind = (typeof AUDITED_KINDS)[number];

/** The kinds that a workflow ID can begin with. A pod or a claim is found through its owner, and a pod also by its name. */
export const ENTRY_KINDS: readonly string[] = [...AUDITED_KINDS, 'Pod', 'PersistentVolumeClaim'];

export const isAuditedKind = (kind: string): kind is AuditedKind => AUDITED_KINDS.some((each) => each === kind);

/** @throws UserFacingError with exit code 2. */
export function requireAuditedKind(kind: string | undefined): AuditedKind | undefined {
  if (kind === undefined || isAuditedKind(kind)) return kind;
  throw new UserFacingError(`${kind} has no audit: name one of ${AUDITED_KINDS.join(', ').toLowerCase()}`, {
    exitCode: 2,
  });
}

/** An absent field selects all. A name needs a kind. */
export interface AuditScope {
  namespace?: string;
  kind?: AuditedKind;
  name?: string;
  pod?: string;
}

const WORKFLOW_TYPES = [
  'rollout',
  'hookRun',
  'release',
  'computeNode',
  'computeNodeBackup',
  'diskErasure',
  'workload',
  'auditRecord',
];
/** A command that names a pod goes to a workload or its rollout. */
const POD_WORKFLOW_TYPES = ['rollout', 'hookRun', 'workload', 'auditRecord'];
/** Neither admits a quote or a backslash, so a name cannot change the query. `~` is in the names that an ID has shortened. */
const NAMESPACE = /^[a-z0-9][a-z0-9-]{0,62}$/;
const NAME = /^[a-z0-9][a-z0-9.~-]{0,252}$/;

/** @throws UserFacingError with exit code 2 if no object can have that name or namespace. */
export function selectRuns({ namespace, kind, name, pod }: AuditScope): RunSelection {
  if (namespace !== undefined) requireMatch('namespace', namespace, NAMESPACE);
  if (name !== undefined) requireMatch('name', name, NAME);
  if (pod !== undefined) requireMatch('pod', pod, NAME);
  const types = `WorkflowType IN (${(pod === undefined ? WORKFLOW_TYPES : POD_WORKFLOW_TYPES).map((type) => `'${type}'`).join(', ')})`;
  const terms = listTerms({ namespace, kind, name });
  return {
    query: terms.length === 0 ? types : `${types} AND (${terms.join(' OR ')})`,
    includes: (run) =>
      // The query also matches by owner, which the author of a HookRun chooses.
      (namespace === undefined || namespaceOfWorkflow(run.workflowId) === namespace) &&
      (kind === undefined || name === undefined || belongsTo(run, kind, name)) &&
      (pod === undefined || run.type !== 'auditRecord' || belongsTo(run, 'Pod', pod)),
    pod,
  };
}

/** A query cannot find a name in all namespaces, because it matches only the start of an ID. */
function belongsTo({ workflowId, owner }: Run, kind: string, name: string): boolean {
  const id = toWorkflowId(kind, namespaceOfWorkflow(workflowId), name);
  return objectIdOfWorkflow(workflowId) === id || owner === id;
}

/** `HoldfastWorkload` adds the HookRuns and records that an object owns. */
function listTerms({ namespace, kind, name }: AuditScope): string[] {
  const prefixOf = (each: string): string => `${each.toLowerCase()}/${namespace === undefined ? '' : `${namespace}/`}`;
  if (kind === undefined)
    return namespace === undefined ? [] : ENTRY_KINDS.map((each) => `WorkflowId STARTS_WITH '${prefixOf(each)}'`);
  if (namespace === undefined || name === undefined)
    return ['WorkflowId', 'HoldfastWorkload'].map((field) => `${field} STARTS_WITH '${prefixOf(kind)}'`);
  const id = toWorkflowId(kind, namespace, name);
  return [`WorkflowId IN ('${id}', '${id}/rollout')`, `HoldfastWorkload = '${id}'`];
}

function toWorkflowId(kind: string, namespace: string, name: string): string {
  if (kind === 'HookRun') return hookRunId(namespace, name);
  if (kind === 'Release') return releaseId({ namespace, name });
  if (kind === 'ComputeNode') return computeNodeId({ namespace, name });
  if (kind === 'ComputeNodeBackup') return computeNodeBackupId({ namespace, name });
  return workloadId({ kind, namespace, name });
}

function requireMatch(field: string, value: string, pattern: RegExp): void {
  if (pattern.test(value)) return;
  throw new UserFacingError(`The ${field} ${JSON.stringify(value)} is not a valid Kubernetes name`, { exitCode: 2 });
}
