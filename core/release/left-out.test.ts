import { expect, test } from 'vitest';
import { createWorkloadStore, surveyNamespace } from '../../activities/release/clusters/survey.ts';
import { gameDeployments } from '../../kubernetes/resource-types.ts';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import type { Member } from './types.ts';

const [A, B, NEW] = ['gamedeployment/a-1', 'gamedeployment/b-1', 'gamedeployment/new'];
const label = (name: string) => ({ 'holdfast.dev/release': name });
const version = (value: string) => ({ 'holdfast.dev/version': value });

/** Two stages with a member each, and a cache of the other workloads. */
class Scenario extends ReleaseScenario {
  readonly store = createWorkloadStore();
  releases = ['shards'];
  isSurveyed = true;

  constructor(lastStage = {}, clusters: string[] = []) {
    super([stageOf('a'), stageOf('b', lastStage)], ['a-1', 'b-1'], clusters);
    this.set('a-1', { id: A }).set('b-1', { id: B });
  }

  override input(members = this.members) {
    const input = super.input(members);
    const sources = [{ type: gameDeployments, store: this.store }];
    if (this.isSurveyed) input.clusters[0]!.survey = surveyNamespace('games', sources, this.releases);
    return input;
  }

  put(name: string, fields: object) {
    const managedFields = [{ time: new Date(this.nowMs).toISOString(), fieldsV1: { 'f:metadata': {} } }];
    const metadata = { namespace: 'games', name, uid: name, managedFields, ...fields };
    this.store.apply('ADDED', { apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'GameDeployment', metadata });
    return this.settle();
  }

  create(fields: Partial<Member>) {
    const fresh = { state: 'Current', gate: undefined, stable: 'r2', createdAtMs: this.nowMs } as const;
    this.members.push({ ...this.members[1]!, id: NEW, name: 'new', lastCommand: undefined, ...fresh, ...fields });
    return this.settle();
  }

  get leftOut() {
    return (this.status.leftOut ?? []).map(({ object, reason }) => `${object} ${reason}`);
  }

  get warnings() {
    return this.events.filter((reason) => reason === 'LeftOut').length;
  }
}

const completed = () => new Scenario().settle().finishAll();

test('names a misconfigured workload at once, warns once for each version, and forgets it when it is fixed', () => {
  const release = new Scenario().put('new', { annotations: label('shards') }).finishAll();
  expect([release.position, release.warnings]).toEqual(['- ReleaseCompleted', 1]);
  expect(release.message).toContain(`Left out: ${NEW} (MisplacedLabel)`);
  expect(release.commit('3').warnings).toBe(2);
  expect(release.put('new', {}).leftOut).toEqual([]);
});

test.each([
  ['a typo', { labels: label('shrads') }, [], 'UnknownRelease'],
  ['a longer name', { labels: label('shards-prod'), annotations: version('2') }, [], 'UnknownRelease'],
  ['only a version', { annotations: version('1') }, [], 'MissingLabel'],
  ['a member of a similar Release', { labels: label('shards2') }, ['shards2'], undefined],
  [
    'a misconfigured workload of another Release',
    { annotations: { ...label('web'), ...version('2') } },
    ['web'],
    undefined,
  ],
  ['only the version of another Release', { annotations: version('7') }, ['web'], undefined],
  ['a member of a remote Release', { labels: label('web'), annotations: version('2') }, [], undefined],
])('%s', (_, metadata, others, reason) => {
  const release = completed();
  release.releases.push(...others);
  expect(release.put('new', metadata).advanceTime(30).leftOut).toEqual(reason ? [`${NEW} ${reason}`] : []);
});

test('waits for the Release of a long apply, but not again after an edit', () => {
  const similar = { labels: label('shards2') };
  const release = completed().put('x', similar).advanceTime(20).put('y', similar).advanceTime(20);
  expect(release.warnings).toBe(0);
  expect(release.advanceTime(10).put('x', similar).leftOut).toHaveLength(2);
});

test.each<[string, Partial<Member>]>([
  ['OtherVersion', { version: '1' }],
  ['NoStage', { labels: {} }],
  ['Unmanaged', { state: 'Unmanaged', cause: 'why' }],
])('a member that is created after completion: %s', (reason, fields) => {
  const release = completed().create(fields);
  expect(release.leftOut).toEqual([]);
  expect([release.advanceTime(30).leftOut, release.position]).toEqual([[`${NEW} ${reason}`], '- ReleaseCompleted']);
});

test('members may get the annotation and the labels of the next version long before the Release', () => {
  const release = completed().editMember(A, '3').set(B, { labels: {} });
  expect(release.advanceTime(3600).warnings).toBe(0);
});

test('names a new member until its stage begins', () => {
  const release = new Scenario().settle().create({});
  expect(release.leftOut).toEqual([`${NEW} AheadOfStage`]);
  expect(release.finishAll().leftOut).toEqual([]);
});

test('names a member that lost its label in mid-release until the next version', () => {
  const release = new Scenario().settle().create({}).advanceTime(60);
  release.members.pop();
  expect(release.put('new', {}).finishAll().leftOut).toEqual([`${NEW} LabelRemoved`]);
  expect(release.commit('3').leftOut).toEqual([]);
});

test('a member may leave between two versions', () => {
  const release = completed().create({});
  release.members.pop();
  expect(release.put('new', {}).advanceTime(60).commit('3').finishAll().warnings).toBe(0);
});

test('names a skipped member, also while it is being scaled', () => {
  const release = new Scenario().create({}).set(B, { version: '1' }).finishAll();
  release.send('skip');
  expect(release.leftOut).toEqual([`${B} Skipped`]);
  expect(release.set(B, { state: 'Pending', template: undefined, stable: undefined }).sync()).toBe(false);
});

test('names a failure that maxFailed allows', () => {
  const release = new Scenario({ maxFailed: 1 }).create({ state: 'Waiting', gate: 'Waiting', stable: 'r1' }).finish();
  expect(release.set(B, { state: 'Failed', cause: 'Stalled' }).settle().finishAll().leftOut).toEqual([`${B} Failed`]);
});

test('names a cluster that no stage has', () => {
  expect(new Scenario({}, ['eu']).settle().leftOut).toEqual(['cluster:eu UnusedCluster']);
});

test('bounds the list, and keeps it while the caches sync', () => {
  const release = completed();
  for (let index = 0; index < 60; index += 1) release.put(`x-${index}`, { annotations: label('shards') });
  expect([release.leftOut.length, release.status.leftOutCount]).toEqual([50, 60]);
  expect(release.message).toContain('and 57 more');
  release.isSurveyed = false;
  expect(release.sync()).toBe(false);
});
