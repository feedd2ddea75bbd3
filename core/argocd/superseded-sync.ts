/**
 * Decides when a sync of Argo CD must give way to a newer commit. A sync with later waves or PostSync hooks stays open
 * until its rollouts end, and Argo CD starts no other sync meanwhile, so a revert would wait for the version it reverts.
 */
import { API_GROUP, COMPUTE_GROUP, HOLDFAST_GROUP } from '../../crds/api.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import type { Application, ResourceId, Revisions, Sources, TaskResult } from './application.ts';

/**
 * `terminate` ends the running sync. `forget` removes the record of the ended one: with `manifest-generate-paths`, Argo CD
 * mistakes that record for a failed attempt at the newer commit, and would never sync it.
 */
export type SyncIntervention = 'terminate' | 'forget';

export function chooseIntervention(application: Application): SyncIntervention | undefined {
  if (!isSuperseded(application)) return undefined;
  const { operation, status } = application;
  const phase = status?.operationState?.phase;
  if (operation !== undefined) return phase === 'Running' ? 'terminate' : undefined;
  const isSyncRefused = status?.conditions?.some(({ type }) => type === 'SyncError');
  return phase === 'Failed' && isSyncRefused ? 'forget' : undefined;
}

function isSuperseded(application: Application): boolean {
  const { sync, operationState } = application.status ?? {};
  const automated = application.spec?.syncPolicy?.automated;
  const result = operationState?.syncResult;
  if (!automated || automated.enabled === false || sync?.status !== 'OutOfSync' || result === undefined) return false;
  const tasks = result.resources ?? [];
  // Terminating would delete the hook, which may be halfway through a database migration.
  if (tasks.some(({ hookType, hookPhase }) => hookType && hookPhase === 'Running')) return false;
  if (describeInput(result) === describeInput({ ...sync, ...sync.comparedTo })) return false;
  if (nextSyncSkipsWait(application, tasks) || isRetryingWithLatest(application, tasks)) return false;
  return changesReachedWave(application, tasks, automated.prune === true);
}

const describeInput = ({ revision, revisions, source, sources }: Revisions & Sources): string =>
  canonicalJson(sources?.length ? [revisions ?? [], sources] : [revision ?? '', source ?? {}]);

const GROUPS: readonly unknown[] = [API_GROUP, COMPUTE_GROUP, HOLDFAST_GROUP];

/** After a task has failed, Argo CD retries the same commit for minutes. */
const holdsSync = ({ group, kind, hookType, hookPhase }: TaskResult): boolean =>
  !hookType &&
  (hookPhase === 'Running' || hookPhase === 'Failed') &&
  (GROUPS.includes(group) || (group === 'apps' && kind === 'Deployment'));

/** Empty if the Application has a Holdfast object. Otherwise its sync concerns Holdfast only if one of these has a canary. */
export function listDeploymentsToCheck({ status }: Application): ResourceId[] {
  const awaited = status?.operationState?.syncResult?.resources?.filter(holdsSync) ?? [];
  return [...awaited, ...(status?.resources ?? [])].some(({ group }) => GROUPS.includes(group)) ? [] : awaited;
}

/** A cluster's Deployments say nothing about those of the same name in another. */
export const deploysLocally = ({ spec }: Application): boolean =>
  spec?.destination?.name === 'in-cluster' || spec?.destination?.server === 'https://kubernetes.default.svc';

const keyOf = ({ group = '', kind, namespace = '', name }: ResourceId): string =>
  [group, kind, namespace, name].join('/');

/**
 * An attempt shows the result of the failed one until its first step has ended. With `retry.refresh`, that step applies
 * the newer commit, so no other sync would follow a termination and run the hooks.
 */
function isRetryingWithLatest({ operation, status }: Application, tasks: TaskResult[]): boolean {
  if (!operation?.retry?.refresh || status?.operationState?.finishedAt) return false;
  return tasks.some((task) => task.status === 'SyncFailed') || !tasks.some((task) => task.hookPhase === 'Running');
}

/** With this option, a sync omits an unchanged workload, so later waves and hooks would not wait for its canary. */
function nextSyncSkipsWait({ spec, operation, status }: Application, tasks: TaskResult[]): boolean {
  const options = [...(spec?.syncPolicy?.syncOptions ?? []), ...(operation?.sync?.syncOptions ?? [])];
  if (!options.includes('ApplyOutOfSyncOnly=true')) return false;
  const changed = new Set(status?.resources?.filter((each) => each.status === 'OutOfSync').map(keyOf));
  return tasks.some((task) => holdsSync(task) && !changed.has(keyOf(task)));
}

/**
 * Later waves and pending prunes are out of sync at any commit, so they are no sign of a change. What counts here also
 * makes Argo CD start another sync, which runs the hooks that the terminated one had left.
 */
function changesReachedWave({ status }: Application, tasks: TaskResult[], prunes: boolean): boolean {
  const resources = status?.resources ?? [];
  const holding = new Set(tasks.filter(holdsSync).map(keyOf));
  if (holding.size === 0) return false;
  const applied = new Set(tasks.filter((task) => task.status === 'Synced').map(keyOf));
  const waves = resources.filter((each) => holding.has(keyOf(each))).map(({ syncWave = 0 }) => syncWave);
  const reachedWave = Math.max(...waves);
  return resources.some((resource) => {
    if (resource.status !== 'OutOfSync') return false;
    if (resource.requiresPruning) return prunes && applied.has(keyOf(resource));
    return (resource.syncWave ?? 0) <= reachedWave;
  });
}
