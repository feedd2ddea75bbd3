/** Terminating and deleted revisions must not cause hot loops, needless pod updates or unreported waits. */
import { beforeEach, describe, expect, it } from 'vitest';
import { revisionName } from '../../core/revisions/revisions.ts';
import type { GameDeployment, GameDeploymentSpec, GameDeploymentStatus } from '../../crds/game-deployment.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import type { EventNote } from '../../kubernetes/event-format.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, KEY, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, templateOf } from '../../test/support/fixtures/pods.ts';
import { recordRevision } from '../../test/support/fixtures/record-revision.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { observe } from '../workload/observe.ts';

useTestClock('skipping');

let fixture: PodActivityFixture;
let notes: EventNote[];

beforeEach(() => {
  fixture = new PodActivityFixture({ replicas: 2 });
  notes = [];
});

const allRevisions = () => fixture.cluster.all<ControllerRevision>('controllerrevisions');
const writes = () =>
  fixture.cluster.requests.filter((request) => /^(create|patch|delete) controllerrevisions/.test(request));

/** Makes the revision terminating, held by a finalizer. */
function deleteRevision(name: string): void {
  const revision = allRevisions().find(({ metadata }) => metadata.name === name)!;
  const metadata = {
    ...revision.metadata,
    deletionTimestamp: '2026-11-30T11:00:00Z',
    finalizers: ['example.com/backup'],
  };
  fixture.cluster.put('controllerrevisions', { ...revision, metadata });
}

/** Sets the workload's status, and its template to that of `revision`. */
function setTemplate(revision: string, status: GameDeploymentStatus = {}): void {
  const { metadata, spec } = fixture.workload;
  const workload: GameDeployment = {
    ...fixture.workload,
    metadata,
    spec: { ...spec, template: templateOf(`game:${revision}`) },
  };
  fixture.cluster.put('gamedeployments', { ...workload, status: { observedGeneration: 1, ...status } });
}

function runObserve(stableRevision: string) {
  const allowance = { revision: 'r2', partition: 0, paused: false };
  const context = fixture.context({ stableRevision, allowance: stableRevision === 'r2' ? null : allowance });
  return observe(fixture.ports, fixture.observeRequest({ context, toldReached: false }), anAttempt());
}

function record(stableRevision: string) {
  const ports = { ...fixture.ports, recorder: { record: (note: EventNote) => void notes.push(note) } };
  const request = { key: KEY, uid: fixture.owner.uid, stableRevision, fence: { written: {}, gone: [] } };
  return recordRevision(ports, request, anAttempt());
}

describe('when the update revision is terminating', () => {
  it('blocks updates, names the finalizer and replaces missing pods at the stable revision', async () => {
    setTemplate('r2', { currentRevision: 'r1', updateRevision: 'r2' });
    deleteRevision('r2');
    fixture.adopt(aPod('r1').build());
    const observation = await runObserve('r1');
    expect(observation.updateRevision).toBe('r2');
    expect(observation.moves).toMatchObject([{ act: 'create', revision: 'r1' }]);
    expect(observation.blockers[0]).toEqual({
      reason: 'RevisionMissing',
      message: expect.stringContaining('example.com/backup'),
    });
    expect(observation.reached).toBe(false);
  });

  it('blocks nothing and still replaces pods if it is also the stable revision', async () => {
    setTemplate('r2', { currentRevision: 'r2', updateRevision: 'r2' });
    deleteRevision('r2');
    fixture.adopt(aPod('r2').build());
    const observation = await runObserve('r2');
    expect(observation.moves).toMatchObject([{ act: 'create', revision: 'r2' }]);
    expect(observation.blockers).toEqual([]);
  });

  it('writes nothing and keeps the revision name', async () => {
    setTemplate('r2', { currentRevision: 'r1', updateRevision: 'r2' });
    deleteRevision('r2');
    expect(await record('r1')).toMatchObject({ updateRevision: 'r2' });
    expect(writes()).toEqual([]);
  });

  it('recreates it with the same name once it is gone, and records an event', async () => {
    setTemplate('r2', { currentRevision: 'r2', updateRevision: 'r2' });
    fixture.cluster.remove('controllerrevisions', 'r2');
    expect((await runObserve('r2')).updateRevision).toBeNull();
    expect(await record('r2')).toMatchObject({ updateRevision: 'r2' });
    expect((await runObserve('r2')).updateRevision).toBe('r2');
    expect(notes).toMatchObject([{ type: 'Warning', reason: 'RevisionDeleted', note: expect.stringContaining('r2') }]);
  });

  it('does not reuse the name from the status if the spec has changed since', async () => {
    setTemplate('r3', { observedGeneration: 0, currentRevision: 'r2', updateRevision: 'r2' });
    const { updateRevision } = await record('r2');
    expect(updateRevision).toBe(revisionName('lobby', templateOf('game:r3'), 0));
    expect(notes).toEqual([]);
  });

  it('creates a new revision immediately if the terminating one is unused', async () => {
    const name = revisionName('lobby', templateOf('game:r3'), 0);
    const r3 = { ...allRevisions()[0]!, data: { spec: { template: templateOf('game:r3') } }, revision: 3 };
    fixture.cluster.put('controllerrevisions', { ...r3, metadata: { ...r3.metadata, name, uid: 'uid-r3' } });
    deleteRevision(name);
    setTemplate('r3', { observedGeneration: 0, currentRevision: 'r2', updateRevision: 'r2' });
    expect((await runObserve('r2')).updateRevision).toBeNull();
    const recorded = await record('r2');
    expect(recorded).toMatchObject({ collisionCount: 1 });
    expect(recorded.updateRevision).not.toBe(name);
    expect(allRevisions().find(({ metadata }) => metadata.name === recorded.updateRevision)?.revision).toBe(4);
    expect((await runObserve('r2')).updateRevision).toBe(recorded.updateRevision);
  });
});

describe('when another revision is terminating', () => {
  it('ignores it in both observe and recordRevision, even if it has the highest number', async () => {
    setTemplate('r1', { currentRevision: 'r1', updateRevision: 'r2' });
    deleteRevision('r2');
    fixture.adopt(aPod('r1').build());
    expect((await runObserve('r1')).updateRevision).toBe('r1');
    expect(await record('r1')).toMatchObject({ updateRevision: 'r1' });
    expect(writes()).toEqual([]);
  });

  it('does not delete it again when truncating the history', async () => {
    fixture = new PodActivityFixture({ replicas: 2, revisionHistoryLimit: 0 });
    setTemplate('r2', { currentRevision: 'r2', updateRevision: 'r2' });
    deleteRevision('r1');
    await record('r2');
    expect(writes()).toEqual([]);
  });
});

describe('when the store is behind', () => {
  it('waits for the store, so that the next observation does not trigger another recordRevision', async () => {
    setTemplate('r1', { currentRevision: 'r1', updateRevision: 'r2' });
    fixture.cluster.isWatchPaused = true;
    fixture.cluster.remove('controllerrevisions', 'r2');
    let isSettled = false;
    const pending = record('r1').finally(() => {
      isSettled = true;
    });
    while (!fixture.cluster.requests.includes('create pods lobby-proof')) await Promise.resolve();
    await new Promise((resolve) => setImmediate(resolve));
    expect(isSettled).toBe(false);
    fixture.cluster.catchUp();
    expect(await pending).toMatchObject({ updateRevision: 'r1' });
    expect((await runObserve('r1')).updateRevision).toBe('r1');
  });
});

/** Stores a spec that a less strict CRD accepted. `labels` go on the `game:r3` template. */
function storeSpec(selector: GameDeploymentSpec['selector'], labels: Record<string, string>): void {
  const { spec } = fixture.workload;
  const template = { ...templateOf('game:r3'), metadata: { labels } };
  const status = { observedGeneration: 0, currentRevision: 'r2', updateRevision: 'r2' };
  fixture.cluster.put('gamedeployments', { ...fixture.workload, spec: { ...spec, selector, template }, status });
}

const findRevision = (name: string) => allRevisions().find(({ metadata }) => metadata.name === name);

describe('a stored spec that the current CRD would reject', () => {
  const app = { app: 'lobby' };
  const bad = { app: 'lobby', version: 'v1+build' };
  const tier = { matchExpressions: [{ key: 'tier', operator: 'Exists' as const }] };

  it.each<[string, GameDeploymentSpec['selector'], Record<string, string>, RegExp]>([
    ['an invalid template label', { matchLabels: app }, bad, /^The API server rejected spec\.template: a bad label\.$/],
    [
      'an invalid selector label',
      { matchLabels: bad },
      bad,
      /^spec\.selector\.matchLabels: version=v1\+build is not a valid label/,
    ],
    [
      'a missing label that the selector requires',
      tier,
      app,
      /^spec\.template\.metadata\.labels: .* requires a label tier\.$/,
    ],
  ])('is recorded once as the newest revision and reported for %s', async (_what, selector, labels, want) => {
    storeSpec(selector, labels);
    const { updateRevision, invalid } = await record('r2');
    expect(invalid).toMatch(want);
    expect(findRevision(updateRevision)?.revision).toBe(3);
    expect(findRevision(updateRevision)?.metadata.labels).toEqual({
      ...app,
      'controller.kubernetes.io/hash': updateRevision.slice('lobby-'.length),
    });
    expect((await runObserve('r2')).updateRevision).toBe(updateRevision);
    expect((await record('r2')).updateRevision).toBe(updateRevision);
    expect(writes()).toHaveLength(1);
  });

  it.each([false, true])('still gets replacement pods at the stable revision (consistent read: %s)', async (quorum) => {
    storeSpec(tier, app);
    const { updateRevision } = await record('r2');
    const allowance = { revision: 'r2', partition: 0, paused: false };
    const invalid = { revision: updateRevision, message: 'no.' };
    const context = fixture.context({ stableRevision: 'r2', allowance, invalid });
    const observation = await observe(fixture.ports, fixture.observeRequest({ context, quorum }), anAttempt());
    expect(observation.moves).toMatchObject([
      { act: 'create', revision: 'r2' },
      { act: 'create', revision: 'r2' },
    ]);
  });
});

describe('an invalid new revision', () => {
  it('is not treated as a name collision', async () => {
    setTemplate('r3', { observedGeneration: 0, currentRevision: 'r2', updateRevision: 'r2' });
    fixture.cluster.fail({ verb: 'create', plural: 'controllerrevisions', error: apiError('invalid'), times: 9 });
    await expect(record('r2')).rejects.toMatchObject({ reason: 'invalid' });
    expect(writes()).toHaveLength(1);
  });

  it('is avoided by skipping an invalid name in the status', async () => {
    setTemplate('r3', { observedGeneration: 1, currentRevision: 'r2', updateRevision: 'Lobby_r3' });
    expect(await record('r2')).toMatchObject({ updateRevision: revisionName('lobby', templateOf('game:r3'), 0) });
    expect(writes()).toHaveLength(1);
  });
});

describe('as a local activity', () => {
  const recordLocally = (written = {}) => {
    const ports = { ...fixture.ports, recorder: { record: (note: EventNote) => void notes.push(note) } };
    const request = { key: KEY, uid: fixture.owner.uid, stableRevision: 'r1', fence: { written, gone: [] } };
    return recordRevision(ports, request, { ...anAttempt(), isLocal: true });
  };
  const reads = () => fixture.cluster.requests.filter((request) => /^(get|list) /.test(request));

  it('records a new template as the newest revision without a read from the API server', async () => {
    setTemplate('r3', { observedGeneration: 0 });
    const { updateRevision } = await recordLocally();
    expect(allRevisions().find(({ metadata }) => metadata.name === updateRevision)?.revision).toBe(3);
    expect(reads()).toEqual([]);
  });

  it('reads the API server if the stores have not reached the fence', async () => {
    await recordLocally({ controllerrevisions: '999999' });
    expect(reads()).toHaveLength(2);
  });

  it('adopts an orphaned revision, after a consistent read', async () => {
    const [orphan] = allRevisions();
    const labels = fixture.workload.spec.selector.matchLabels;
    const metadata = { ...orphan!.metadata, labels, ownerReferences: [] };
    fixture.cluster.put('controllerrevisions', { ...orphan!, metadata });
    await recordLocally();
    expect(reads()).toHaveLength(2);
    expect(allRevisions().map(({ metadata }) => metadata.ownerReferences?.length)).toEqual([1, 1]);
  });
});
