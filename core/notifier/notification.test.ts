import { expect, test } from 'vitest';
import { occurrence, recordedEvent, subject } from '../../test/support/fixtures/notifiers.ts';
import { classify } from './classify.ts';
import { buildNotification, formatHeadline } from './notification.ts';

const MEMBER = { 'holdfast.dev/release': 'shards' };
const IN_ROLLOUT = { currentRevision: 'lobby-1', updateRevision: 'lobby-2' };
const showing = (type: string, reason: string, message = 'Something happened.') => [
  { type, status: 'True' as const, reason, message },
];

test('has the object, the step, the cause without its hints, and the next command', () => {
  const message =
    'Step 1 is paused since 2026-03-03T04:01:00Z until someone resumes it; resume with `holdfast resume`.';
  const status = {
    ...IN_ROLLOUT,
    currentStepIndex: 1,
    conditions: showing('Paused', 'PausedByCanaryPauseStep', message),
  };
  expect(buildNotification(occurrence('PausedByCanaryPauseStep', { message }), subject({}, status))).toEqual({
    event: 'Paused',
    time: '2026-03-03T04:01:00.000Z',
    object: { kind: 'GameDeployment', namespace: 'games', name: 'lobby', uid: 'uid-of-lobby' },
    reason: 'PausedByCanaryPauseStep',
    message: 'Step 1 is paused until someone resumes it',
    step: 1,
    command: 'holdfast resume gamedeployment/lobby -n games',
  });
});

test.each([
  ['the rollout has moved on', IN_ROLLOUT],
  [
    'the reason is now that of a later step',
    { ...IN_ROLLOUT, conditions: showing('Degraded', 'GateFailed', 'Later.') },
  ],
  ['there is no rollout', { conditions: showing('Degraded', 'GateFailed') }],
])('has no step if %s', (_, status) => {
  const notification = buildNotification(occurrence('GateFailed'), subject({}, { ...status, currentStepIndex: 3 }));
  expect(notification).toMatchObject({ event: 'Failed' });
  expect(notification?.step).toBeUndefined();
});

test('names the stage and the version of a Release, which its own label does not make a member', () => {
  const status = { currentStage: 'europe', version: '1.42', conditions: showing('Ready', 'PausedByStage') };
  expect(buildNotification(occurrence('PausedByStage', {}, 'Release'), subject(MEMBER, status))).toMatchObject({
    stage: 'europe',
    version: '1.42',
    release: undefined,
    command: 'holdfast resume release/lobby -n games',
  });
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
  expect(formatHeadline(notification)).toBe('The move of ComputeNode games/lobby completed');
});

test('goes by the annotations of an event, whatever its words', () => {
  const annotated = (reason: string, kind: string, annotations: Record<string, string>) => {
    const event = recordedEvent(reason, { message: 'Aborted: other words' }, kind);
    return classify({ ...event, metadata: { ...event.metadata, annotations } })!;
  };
  const pause = annotated('PausedByUser', 'GameDeployment', { 'holdfast.dev/summary': 'Paused by ada' });
  expect(buildNotification(pause, subject())?.message).toBe('Paused by ada');
  expect(annotated('MigrationFailed', 'ComputeNode', { 'holdfast.dev/migration-reason': 'CopyStalled' }).event).toBe(
    'Failed',
  );
});
