import { expect, test } from 'vitest';
import { SERVERS_FINALIZER } from '../../crds/api.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { judgeGameWorkload } from '../workload/status/outcome.ts';
import { type Deletion, LINGER_MS, setFinalizer, wantsFinalizer } from './finalizer.ts';
import { buildDeletingStatus } from './status.ts';

const [KEPT, DOOMED] = [{ hasDeletedOwner: false }, { hasDeletedOwner: true }];
const deleted = (kind: string) => ({ kind, metadata: { name: 'a', deletionTimestamp: iso(NOW) } });

test.each<[string, string, Partial<Deletion>, boolean]>([
  ['GameDeployment', 'has a server', { servers: [DOOMED] }, true],
  ['GameDeployment', 'has none', { elapsedMs: 0 }, false],
  ['GameStatefulSet', 'orphans its server', { servers: [KEPT], elapsedMs: 0 }, false],
  ['GameStatefulSet', 'goes with its namespace', { servers: [DOOMED], isForced: true }, false],
  ['PlayerGuard', 'may be followed by its workload', { servers: [KEPT], elapsedMs: LINGER_MS - 1 }, true],
  ['PlayerGuard', 'was deleted alone', { servers: [KEPT] }, false],
  ['PlayerGuard', 'has lost one of two workloads', { servers: [KEPT, DOOMED] }, true],
  ['HookTemplate', 'may be followed by its workload', { servers: [KEPT], elapsedMs: 0 }, true],
  ['Service', 'has players', { servers: [{ ...KEPT, isInUse: true }] }, true],
  ['Service', 'may be followed by its workload', { servers: [KEPT], elapsedMs: 0 }, true],
  ['Service', 'has only empty servers that stay', { servers: [KEPT] }, false],
  ['HookTemplate', 'serves no pod', { elapsedMs: 0 }, false],
])('a deleted %s that %s (%j) stays: %s', (kind, _, facts, stays) => {
  const deletion = { isForced: false, servers: [], elapsedMs: LINGER_MS, ...facts };
  expect(wantsFinalizer(deleted(kind), true, deletion)).toBe(stays);
  expect(wantsFinalizer(deleted(kind), false, deletion)).toBe(false);
});

test('the finalizers of others stay', () => {
  const object = { metadata: { name: 'a', finalizers: [SERVERS_FINALIZER, 'foregroundDeletion'] } };
  expect(setFinalizer(object, false).metadata.finalizers).toEqual(['foregroundDeletion']);
  expect(setFinalizer(object, true).metadata.finalizers).toEqual(['foregroundDeletion', SERVERS_FINALIZER]);
});

test('the status of a deleted workload is no longer Ready, and names a command that fits into a message', () => {
  const status = { replicas: 99, updatedReplicas: 99, conditions: [{ type: 'Ready', status: 'True' as const }] };
  const workload = { ...aWorkload(), status };
  const pods = Array.from({ length: 40 }, () => aPod('r1').build());
  const next = buildDeletingStatus(workload, pods, NOW);
  expect(next).toMatchObject({ replicas: 40, readyReplicas: 40 });
  expect(next.updatedReplicas).toBeUndefined();
  expect(judgeGameWorkload({ ...workload, status: next })).toMatchObject({
    state: 'progressing',
    reason: 'Deleting',
    message: expect.stringMatching(/of 40 pods\. .*`holdfast restart (--pod \S+ ){5}-n \S+ --force`$/),
  });
});
