import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';

const FLEET = 'eu/b-1';
const NAMES = ['a-1', FLEET, 'c-1'];

/** Version 1 has completed, and the fleet in the middle stage has reached version 2 with a match of version 1. */
function start(fields: object = { waitForMatches: true }) {
  const stages = [stageOf('a'), stageOf('b', { clusters: ['eu'], ...fields }), stageOf('c')];
  const release = new ReleaseScenario(stages, NAMES, ['eu']).editSpec({ version: '1' });
  release.set(NAMES, { version: '1', template: 'r1', state: 'Current', gate: undefined }).settle().commit('2');
  return release.set(FLEET, { oldServers: 'claimed' }).finish().finish();
}

test('a stage waits for old matches after its pause, while an abort can still undo it', () => {
  const release = start({ waitForMatches: true, pause: {} });
  release.send('resume');
  release.send('promote');
  expect([release.position, release.named('Updated')]).toEqual(['b WaitingForMatches', [FLEET]]);
  expect(release.message).toMatch(/other versions in eu\/b-1; .*holdfast skip release\/shards/);
  expect(release.set(FLEET, { oldServers: undefined }).settle().named('Updating')).toEqual(['c-1']);
});

test.each<[string, (release: ReleaseScenario) => unknown]>([
  ['UpdatingMembers', (release) => release.set(FLEET, { state: 'Pending', template: undefined })],
  ['VersionMismatch', (release) => release.set(FLEET, { version: '3' })],
  [
    'ClusterUnreachable',
    ({ clusters }) => (clusters.eu = { state: 'failed', reason: 'ClusterUnreachable', message: 'no' }),
  ],
])('without a current count it does not pass, but is %s', (reason, change) => {
  const release = start().set(FLEET, { oldServers: undefined });
  change(release);
  expect([release.settle().position, release.named('Waiting')]).toEqual([`b ${reason}`, ['c-1']]);
});

test('skip ends the wait of one version, and a rollback waits again', () => {
  const release = start();
  expect(release.send('skip', { waitingFor: 'WaitingForMatches' })).toContain('the wait for the matches of stage b');
  expect(release.finishAll().position).toBe('- ReleaseCompleted');
  release.commit('1', 'r1').finishAll();
  expect([release.position, release.named('Waiting')]).toEqual(['b WaitingForMatches', ['a-1']]);
  expect(release.set(FLEET, { oldServers: undefined }).settle().named('Updating')).toEqual(['a-1']);
});

test('any rollback waits for the free servers of a fleet whose failure maxFailed allows', () => {
  const release = start({ maxFailed: 1 }).finishAll().commit('1', 'r1').finish();
  release.set(FLEET, { state: 'Failed', oldServers: 'free' }).settle();
  expect([release.position, release.named('Waiting')]).toEqual(['b WaitingForMatches', ['a-1']]);
  expect(release.set(FLEET, { oldServers: 'claimed' }).settle().named('Updating')).toEqual(['a-1']);
});

test('the status names held zones and old matches for as long as they last, and warns only of the zones', () => {
  const release = start({})
    .set('c-1', { heldOrdinals: [2, 5] })
    .finishAll();
  expect(release.message).toBe('Version 2 has passed all stages. Left out: c-1 (HeldOrdinals), eu/b-1 (OldMatches).');
  expect(release.status.leftOut?.[0]?.message).toBe('These ordinals are held at another version: 2, 5');
  expect(release.events.filter((reason) => reason === 'LeftOut')).toHaveLength(1);
  expect(
    release.set(NAMES, { oldServers: undefined, heldOrdinals: undefined }).settle().status.leftOut,
  ).toBeUndefined();
});
