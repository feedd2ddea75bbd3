import { expect, test } from 'vitest';
import type { ReleaseStatus } from '../../crds/release/status.ts';
import { occurrence, recordedEvent, subject } from '../../test/support/fixtures/notifiers.ts';
import { classify } from './classify.ts';
import { annotateReleaseEvent } from './event-facts.ts';
import { buildNotification, formatHeadline } from './notification.ts';

const MEMBER = { 'holdfast.dev/release': 'shards' };
const showing = (type: string, reason: string, message = 'Something happened.') => [
  { type, status: 'True' as const, reason, message },
];

const annotated = (reason: string, kind: string, annotations: Record<string, string>) => {
  const event = recordedEvent(reason, { message: 'Aborted: other words' }, kind);
  return classify({ ...event, metadata: { ...event.metadata, uid: reason, annotations } })!;
};
const ofRollout = (reason: string, revision = 'lobby-2') =>
  annotated(reason, 'GameDeployment', { 'holdfast.dev/revision': revision, 'holdfast.dev/step': '1' });
const ofRelease = (reason: string, status: ReleaseStatus = {}) =>
  annotated(
    reason,
    'Release',
    annotateReleaseEvent(
      { version: '2', ...status },
      { type: 'Normal', reason, message: 'Cause; hint', summary: 'Cause', stage: 'test' },
    ),
  );

test('names the position of the event, although the object has moved on', () => {
  expect(buildNotification(ofRollout('PausedByCanaryPauseStep'), subject())).toEqual({
    event: 'Paused',
    time: '2026-03-03T04:01:00.000Z',
    object: { kind: 'GameDeployment', namespace: 'games', name: 'lobby', uid: 'uid-of-lobby' },
    reason: 'PausedByCanaryPauseStep',
    message: 'Aborted: other words',
    revision: 'lobby-2',
    step: 1,
    command: 'holdfast resume gamedeployment/lobby -n games --revision lobby-2 --step 1',
  });
  expect(buildNotification(ofRelease('PausedByStage'), subject(MEMBER))).toMatchObject({
    message: 'Cause',
    stage: 'test',
    version: '2',
    release: undefined,
    command: 'holdfast resume release/lobby -n games --version 2 --stage test --waiting-for PausedByStage',
  });
});

test.each([
  ['an aborted rollout', ofRollout('RolloutAborted'), ''],
  ['a hook that fails during an abort', ofRollout('GateFailed'), 'RolloutAborted'],
  ['a member of a deleted Release', ofRollout('ReleaseDeleted'), ''],
  ['a failure that is read after the abort', ofRelease('HookFailed'), 'ReleaseAborted'],
  ['a pause that is read after a revert', ofRelease('PausedByStage'), 'MemberReverted'],
  ['an aborted rollback', ofRelease('ReleaseAborted', { rollback: true }), ''],
  ['an event without a position', occurrence('GateFailed'), ''],
  ['a malformed revision', ofRollout('GateFailed', 'two words'), ''],
])('suggests only `get` for %s', (_, event, reason) => {
  const object = subject({}, { conditions: showing('Stalled', reason) });
  expect(buildNotification(event, object)?.command).toMatch(/^holdfast get /);
});

test.each(['ReleaseAborted', 'MemberReverted'])('%s suggests the rollback of that version', (reason) => {
  expect(buildNotification(ofRelease(reason), subject())?.command).toBe(
    'holdfast rollback release/lobby -n games --version 2',
  );
});

test('an event without a summary keeps its whole message', () => {
  const event = occurrence('RolloutAborted', { message: 'Aborted; start again with `holdfast retry gd/lobby`.' });
  expect(buildNotification(event, subject())?.message).toBe('Aborted; start again with `holdfast retry gd/lobby`');
});

test('a rollback starts once, and a version that returns after its rollback is none', () => {
  const past = (version: string, rollback?: true) =>
    ({ version, rollback, outcome: 'Completed', startTime: '', endTime: '' }) as const;
  const start = ofRelease('ReleaseStarted', { history: [past('2'), past('3')] });
  expect(formatHeadline(buildNotification(start, subject())!)).toBe('The rollback of Release games/lobby started');
  expect(ofRelease('RollbackStarted', { rollback: true }).key).toBe(start.key);
  expect(ofRelease('ReleaseStarted', { history: [past('2'), past('1', true)] }).rollback).toBeUndefined();
});

test.each([
  ['PausedByCanaryPauseStep', undefined],
  ['RolloutCompleted', undefined],
  ['GateFailed', 'shards'],
  ['RolloutAborted', 'shards'],
  ['ReleaseDeleted', 'shards'],
])('a member sends only failures: %s', (reason, release) => {
  expect(buildNotification(occurrence(reason), subject(MEMBER))?.release).toBe(release);
});

test('InPlaceNotPossible is a failure only if the pods are not recreated instead', () => {
  const build = (type: string) =>
    buildNotification(
      occurrence('InPlaceNotPossible'),
      subject({}, { conditions: showing(type, 'InPlaceNotPossible') }),
    );
  expect([build('Degraded')?.event, build('Stalled')?.event]).toEqual([undefined, 'Failed']);
});

test('an event about an earlier object of the name is dropped', () => {
  expect(buildNotification(occurrence('GateFailed'), { metadata: { name: 'lobby', uid: 'new' } })).toBeUndefined();
});

test('the headline of a move does not say that the VM has completed', () => {
  const notification = buildNotification(occurrence('Migrated', {}, 'ComputeNode'), subject())!;
  expect(formatHeadline(notification)).toBe('The migration of ComputeNode games/lobby completed');
});

test('goes by the annotations of an event, whatever its words', () => {
  const pause = annotated('PausedByUser', 'GameDeployment', { 'holdfast.dev/summary': 'Paused by ada' });
  expect(buildNotification(pause, subject())?.message).toBe('Paused by ada');
  expect(annotated('MigrationFailed', 'ComputeNode', { 'holdfast.dev/migration-reason': 'CopyStalled' }).event).toBe(
    'Failed',
  );
});

test.each([
  ['Normal', 'WaitingForPlayers', 'Paused', 'waits for players'],
  ['Warning', 'WorldRunsTwice', 'Failed', 'needs attention'],
])('a %s event %s of a guard is sent as %s', (type, reason, event, headline) => {
  const sent = buildNotification(occurrence(reason, { type, action: 'Guard' }, 'PlayerGuard'), subject())!;
  expect(sent).toMatchObject({ event, command: 'holdfast get playerguard/lobby -n games' });
  expect(formatHeadline(sent)).toBe(`PlayerGuard games/lobby ${headline}`);
  expect(occurrence(reason, { type, action: 'Other' }, 'PlayerGuard')).toBeUndefined();
});

test('players who are cut off are reported for a guard, and not for each pod of a game workload', () => {
  const event = { type: 'Warning', action: 'Delete' };
  const sent = buildNotification(occurrence('PlayersCutOff', event, 'PlayerGuard'), subject())!;
  expect(sent.event).toBe('Failed');
  expect(formatHeadline(sent)).toBe('PlayerGuard games/lobby let a server stop with players on it');
  expect(occurrence('PlayersCutOff', event, 'GameDeployment')).toBeUndefined();
});
