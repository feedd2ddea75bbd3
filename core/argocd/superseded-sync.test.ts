import { expect, test } from 'vitest';
import type { Application, ComparedResource, TaskResult } from './application.ts';
import { chooseIntervention } from './superseded-sync.ts';

const LOBBY = { group: 'tkex.tencent.com', kind: 'GameDeployment', namespace: 'shop', name: 'lobby' };
const RULES = { kind: 'ConfigMap', namespace: 'shop', name: 'rules' };
const WAITING: TaskResult = { ...LOBBY, status: 'Synced', hookPhase: 'Running' };
const FAILED: TaskResult = { ...WAITING, hookPhase: 'Failed' };
const APPLIED: TaskResult = { ...RULES, group: '', status: 'Synced', hookPhase: 'Succeeded' };
const SOURCE = { path: 'shop' };

interface Case {
  automated?: object | null;
  policyOptions?: string[];
  operationOptions?: string[];
  refresh?: boolean;
  finishedAt?: string;
  phase?: string;
  tasks?: TaskResult[];
  /** What differs from Git. */
  changed?: ComparedResource;
  revision?: string;
  source?: object;
  conditions?: { type: string }[];
}

/** By default, the sync of `bad` waits for the lobby, which the commit `revert` changes. */
function build(fields: Case): Application {
  const { automated = { prune: true }, phase = 'Running', tasks = [WAITING], changed = LOBBY } = fields;
  const { revision = 'revert', source = SOURCE, conditions, refresh, finishedAt } = fields;
  const resources = [
    { ...changed, status: 'OutOfSync' },
    ...(changed.name === 'lobby' ? [] : [{ ...LOBBY, status: 'Synced' }]),
  ];
  return {
    metadata: { name: 'shop' },
    spec: { syncPolicy: { automated, syncOptions: fields.policyOptions } },
    operation:
      phase === 'Running' || phase === 'Terminating'
        ? { sync: { syncOptions: fields.operationOptions }, retry: { refresh } }
        : undefined,
    status: {
      sync: { status: 'OutOfSync', revision, comparedTo: { source } },
      operationState: { phase, finishedAt, syncResult: { revision: 'bad', source: SOURCE, resources: tasks } },
      resources,
      conditions,
    },
  };
}

const PRUNED = { ...RULES, requiresPruning: true };
const CHANGED_ONLY = ['ApplyOutOfSyncOnly=true'];
const SYNC_ERROR = [{ type: 'SyncError' }];

test.each<[string, Case]>([
  ['a revert', {}],
  ['a revert during the backoff after a failure', { tasks: [FAILED] }],
  [
    'a revert during the backoff of retry.refresh',
    { tasks: [FAILED], refresh: true, finishedAt: '2030-01-01T00:00:00Z' },
  ],
  ['a revert while an attempt of retry.refresh waits', { tasks: [FAILED, { ...WAITING, name: 'api' }], refresh: true }],
  ['other Helm values at the same commit', { revision: 'bad', source: { ...SOURCE, helm: {} } }],
  ['a new resource in the wave that waits', { changed: RULES }],
  ['the removal of what the sync has applied', { changed: PRUNED, tasks: [WAITING, APPLIED] }],
  ['a revert with ApplyOutOfSyncOnly', { policyOptions: CHANGED_ONLY, tasks: [WAITING, APPLIED] }],
  ['a revert after a hook has ended', { tasks: [WAITING, { ...APPLIED, hookType: 'PreSync' }] }],
])('%s terminates the sync', (_, fields) => {
  expect(chooseIntervention(build(fields))).toBe('terminate');
});

test.each<[string, Case]>([
  ['without automated sync', { automated: null }],
  ['with automated sync turned off', { automated: { enabled: false } }],
  ['for drift at the same commit', { revision: 'bad' }],
  ['while only a later wave differs', { changed: { ...RULES, syncWave: 1 } }],
  ['while only its own prune is pending', { changed: PRUNED }],
  ['for a removal that Argo CD would not prune', { changed: PRUNED, tasks: [WAITING, APPLIED], automated: {} }],
  ['while a hook runs', { tasks: [WAITING, { ...RULES, hookType: 'Sync', hookPhase: 'Running' }] }],
  ['that waits for another kind', { tasks: [{ ...WAITING, group: 'apps', kind: 'StatefulSet' }] }],
  ['if its policy would omit the workload from the next', { changed: RULES, policyOptions: CHANGED_ONLY }],
  ['if only the operation has that option', { changed: RULES, operationOptions: CHANGED_ONLY }],
  ['if the next would omit one of two', { tasks: [WAITING, { ...WAITING, name: 'api' }], policyOptions: CHANGED_ONLY }],
  ['while a retry applies the newer commit', { tasks: [FAILED], refresh: true }],
  ['while it does so after a failed apply', { tasks: [WAITING, { ...RULES, status: 'SyncFailed' }], refresh: true }],
  ['that is terminating', { phase: 'Terminating' }],
  ['that has failed, while Argo CD starts the next', { phase: 'Failed' }],
  ['that has failed at the latest commit', { phase: 'Failed', conditions: SYNC_ERROR, revision: 'bad' }],
])('a sync is left alone %s', (_, fields) => {
  expect(chooseIntervention(build(fields))).toBeUndefined();
});

test('an ended sync that keeps the next from starting is forgotten', () => {
  expect(chooseIntervention(build({ phase: 'Failed', conditions: SYNC_ERROR }))).toBe('forget');
});
