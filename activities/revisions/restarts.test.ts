/** A restart neither leaves a stopped rollout, nor uses up the history. */
import { beforeEach, describe, expect, test } from 'vitest';
import { RESTARTED_AT, RESTARTED_IN_PLACE_AT } from '../../core/pods/in-place/diff.ts';
import { toRevisions } from '../../core/revisions/revisions.ts';
import { readStableHistory } from '../../core/workload/skip-steps.ts';
import type { GameDeployment, GameDeploymentStatus } from '../../crds/game-deployment.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { anAttempt, KEY, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { templateOf } from '../../test/support/fixtures/pods.ts';
import { recordRevision } from '../../test/support/fixtures/record-revision.ts';
import { stopBackup } from '../../test/support/fixtures/world-backups.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import type { Ports } from '../ports.ts';

useTestClock('skipping');

let fixture: PodActivityFixture;
let backedUp: string[];

beforeEach(() => {
  fixture = new PodActivityFixture({ revisionHistoryLimit: 2 });
  backedUp = [];
});

const listRevisions = () => toRevisions(fixture.cluster.all<ControllerRevision>('controllerrevisions'));
const readWorkload = () => fixture.cluster.all<GameDeployment>('gamedeployments')[0]!;
const listNames = () => listRevisions().map(({ name }) => name);

/** Returns the revision of that template. */
async function record(version: string, annotations: Record<string, string>, status: GameDeploymentStatus) {
  const { metadata, spec } = templateOf(`game:${version}`);
  const template = { metadata: { ...metadata, annotations }, spec };
  fixture.cluster.put('gamedeployments', { ...fixture.workload, spec: { ...fixture.workload.spec, template }, status });
  const list = () => backedUp.map((name) => stopBackup(name, 0, ['GameDeployment/lobby', name]));
  const backups = { in: () => ({ isFresh: () => true, list }) } as unknown as Ports['backups'];
  const ports = { ...fixture.ports, backups, recorder: { record: () => undefined } };
  const request = { key: KEY, uid: fixture.owner.uid, fence: { written: {}, gone: [] } };
  return (await recordRevision(ports, request, anAttempt())).updateRevision;
}

const OPEN = { currentRevision: 'r1', updateRevision: 'r2' };
const withCondition = (type: string, reason: string) =>
  ({ ...OPEN, conditions: [{ type, status: 'True', reason }] }) as GameDeploymentStatus;
const ABORTED = withCondition('Progressing', 'RolloutAborted');

describe.each([RESTARTED_AT, RESTARTED_IN_PLACE_AT])('with the annotation %s', (key) => {
  test.each<[string, GameDeploymentStatus]>([
    ['an abort', ABORTED],
    ['a pause command', { ...OPEN, pauseConditions: [{ reason: 'PausedByUser' }] }],
    ['a failed step', { ...OPEN, pauseConditions: [{ reason: 'PausedByStepBasedHook' }] }],
    ['a withheld abort', { ...OPEN, pauseConditions: [{ reason: 'PausedForWorlds' }] }],
    ["a pod's failed hook", withCondition('Stalled', 'PostInplaceHookFailed')],
  ])('the template keeps its revision during %s, and no longer', async (_, status) => {
    expect(await record('r2', { [key]: 'noon' }, status)).toBe('r2');
    expect(await record('r2', { [key]: 'noon' }, OPEN)).toMatch(/^lobby-/);
  });

  test('another version ends an abort, and so does the revert of an aborted restart', async () => {
    const restarted = await record('r1', { [key]: 'noon' }, ABORTED);
    expect(restarted).toMatch(/^lobby-/);
    expect(await record('r1', {}, { ...ABORTED, updateRevision: restarted })).toBe('r1');
  });
});

/** Completes a rollout to each restart, and returns their revisions. */
async function restart(version: string, times: number, first: GameDeploymentStatus): Promise<string[]> {
  const names: string[] = [];
  let status = { ...first, readyReplicas: 1 };
  for (let count = 0; count < times; count += 1) {
    const stableRevision = await record(version, { [RESTARTED_AT]: `night ${count}` }, status);
    const { previous } = readStableHistory({ workload: readWorkload(), revisions: listRevisions(), stableRevision });
    status = { ...status, currentRevision: stableRevision, previousRevisions: [...previous] };
    fixture.cluster.put('gamedeployments', { ...readWorkload(), status });
    names.push(stableRevision);
  }
  return names;
}

test('after 50 restarts, the earlier version is still there, and few of their revisions', async () => {
  const first = await restart('r1', 5, { currentRevision: 'r1', previousRevisions: [] });
  const second = await restart('r2', 50, readWorkload().status!);
  expect(readWorkload().status?.previousRevisions).toEqual([second.at(-2), first.at(-1)]);
  expect(listNames()).toEqual(expect.arrayContaining(['r1', first.at(-1), 'r2', second.at(-1)]));
  expect(listNames().length).toBeLessThanOrEqual(6);
});

test('the revision of a restart stays only while a backup names it', async () => {
  const [named = ''] = await restart('r2', 1, { currentRevision: 'r2', previousRevisions: [] });
  backedUp = [named];
  await restart('r2', 6, readWorkload().status!);
  expect(listNames()).toContain(named);
  backedUp = [];
  await record('r2', { [RESTARTED_AT]: 'later' }, readWorkload().status!);
  expect(listNames()).not.toContain(named);
});
