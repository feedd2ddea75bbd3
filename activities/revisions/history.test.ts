import { expect, test } from 'vitest';
import { reportDigest } from '../../core/workload/report-digest.ts';
import { newWorkloadState } from '../../core/workload/state.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { anAttempt, KEY, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, templateOf } from '../../test/support/fixtures/pods.ts';
import {
  STATEFUL_SET_KEY,
  STATEFUL_SET_UID,
  StatefulSetActivityFixture,
} from '../../test/support/fixtures/stateful-set-activities.ts';
import { terminating } from '../../test/support/fixtures/stateful-sets.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { observeOnce } from '../workload/observe.ts';
import { report } from '../workload/report.ts';
import type { ReportRequest } from '../workload/types.ts';

useTestClock('skipping');

/** Runs `report` for a workload that is stable at r2. */
async function runReport(fixture: PodActivityFixture, changes: Partial<ReportRequest> = {}): Promise<void> {
  const request: ReportRequest = {
    ...{
      key: KEY,
      uid: fixture.owner.uid,
      context: fixture.context({ allowance: null }),
      fence: { written: {}, gone: [] },
    },
    ...{ updateRevision: 'r2', stableRevision: 'r2', view: null, moving: false, consumedResume: [], events: [] },
    ...changes,
  };
  await report({ ...fixture.ports, recorder: { record: () => undefined } }, request, anAttempt());
}

function createFixture(spec: Partial<GameDeployment['spec']>): PodActivityFixture {
  const fixture = new PodActivityFixture(spec);
  const { workload } = fixture;
  const updated = { ...workload, spec: { ...workload.spec, template: templateOf('game:r2') } };
  fixture.cluster.put<GameDeployment>('gamedeployments', updated);
  return fixture;
}

const revisionNames = ({ cluster }: PodActivityFixture) =>
  cluster.all<ControllerRevision>('controllerrevisions').map(({ metadata }) => metadata.name);

test('truncates the history in the next report if only the limit was lowered', async () => {
  const fixture = createFixture({ revisionHistoryLimit: 0 });
  await runReport(fixture);
  expect(revisionNames(fixture)).toEqual(['r2']);
});

test('deletes the previous stable revision in the report that completes the rollout', async () => {
  const fixture = createFixture({ revisionHistoryLimit: 0 });
  const status = { currentRevision: 'r1', updateRevision: 'r2', canary: { revision: 'r1' } };
  fixture.cluster.put<GameDeployment>('gamedeployments', { ...fixture.workload, status });
  await runReport(fixture);
  expect(revisionNames(fixture)).toEqual(['r2']);
});

test('a report is due when the last terminating pod of a revision beyond the limit is gone', async () => {
  const fixture = createFixture({ revisionHistoryLimit: 0 });
  fixture.adopt(aPod('r2').build());
  fixture.adopt(terminating(aPod('r1', 'lobby-old').build()));
  const request = fixture.observeRequest({ context: fixture.context({ stableRevision: 'r2' }) });
  const digest = async () =>
    reportDigest(newWorkloadState(), await observeOnce(fixture.ports, request, anAttempt().signal), false);
  expect(await digest()).not.toContain('excessRevisions');
  fixture.cluster.remove('pods', 'lobby-old');
  expect(await digest()).toContain('"excessRevisions":1');
});

test('truncates the history of a GameStatefulSet, but not that of a GameDeployment with the same name', async () => {
  const fixture = new StatefulSetActivityFixture();
  const { statefulSet } = fixture;
  const spec = { ...statefulSet.spec, revisionHistoryLimit: 0, template: templateOf('game:r2') };
  fixture.cluster.put('gamestatefulsets', { ...statefulSet, spec });
  const revisions = { updateRevision: 'set-r2', stableRevision: 'set-r2' };
  await runReport(fixture, {
    key: STATEFUL_SET_KEY,
    uid: STATEFUL_SET_UID,
    context: fixture.statefulSetContext(),
    ...revisions,
  });
  expect(revisionNames(fixture)).toEqual(['r1', 'r2', 'set-r2']);
});

test.each<[string, Partial<ReportRequest>, boolean]>([
  ['the stable revision', { stableRevision: 'r1' }, false],
  ['a revision that a pod uses', {}, true],
])('keeps %s', async (_which, changes, isInUse) => {
  const fixture = createFixture({ revisionHistoryLimit: 0 });
  if (isInUse) fixture.adopt(aPod('r1').build());
  await runReport(fixture, changes);
  expect(revisionNames(fixture)).toEqual(['r1', 'r2']);
});

test.each<[string, boolean, string[]]>([
  ['counts an owned pod that no longer matches the selector', true, ['r1', 'r2']],
  ['ignores a pod of another workload', false, ['r2']],
])('the check for revisions in use %s', async (_which, isOwn, want) => {
  const fixture = createFixture({ revisionHistoryLimit: 0 });
  const pod = fixture.adopt(aPod('r1', 'lobby-a').build());
  const owner = isOwn ? fixture.owner : { ...fixture.owner, uid: 'uid-other' };
  const labels = { 'controller-revision-hash': 'r1', app: isOwn ? 'debug' : 'lobby' };
  fixture.cluster.put('pods', { ...pod, metadata: { ...pod.metadata, labels, ownerReferences: [owner] } });
  await runReport(fixture);
  expect(revisionNames(fixture)).toEqual(want);
});

test('keeps the revision of an unresolved pod create', async () => {
  const fixture = createFixture({ revisionHistoryLimit: 0 });
  const issued = [{ pod: 'lobby-x', revision: 'r1' }];
  const unresolved = [{ act: 'create' as const, pod: 'lobby-x', outcome: 'unknown' as const }];
  await runReport(fixture, { context: fixture.context({ allowance: null, issued, unresolved }) });
  expect(revisionNames(fixture)).toEqual(['r1', 'r2']);
});

test('deletes a revision whose name is not a valid label value without listing pods', async () => {
  const fixture = createFixture({ revisionHistoryLimit: 0 });
  const [first] = fixture.cluster.all<ControllerRevision>('controllerrevisions');
  fixture.cluster.remove('controllerrevisions', 'r1');
  fixture.cluster.put('controllerrevisions', { ...first!, metadata: { ...first!.metadata, name: 'r'.repeat(64) } });
  await runReport(fixture);
  expect(revisionNames(fixture)).toEqual(['r2']);
  expect(fixture.cluster.requests).not.toContain('list pods');
});

test('makes no extra request if the history is within its limit', async () => {
  const fixture = createFixture({});
  await runReport(fixture);
  expect(fixture.cluster.requests).toEqual(['replaceStatus gamedeployments lobby']);
});
