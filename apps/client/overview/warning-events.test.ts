import { expect, test } from 'vitest';
import { type CoreEvent, toWarningRows } from './warning-events.ts';

const ago = (seconds: number) => new Date(1_000_000 - seconds * 1000).toISOString();

test("Warnings are the subjects' own, newest first, and pods with the same one share a row", () => {
  const event = (uid: string, reason: string, times: Partial<CoreEvent>): CoreEvent => ({
    ...{ metadata: { name: '' }, involvedObject: { kind: 'Pod', name: uid, uid }, reason, message: `${uid} fails` },
    ...times,
  });
  const all = [
    event('p-1', 'BackOff', { lastTimestamp: ago(30), count: 3 }),
    event('p-2', 'BackOff', { lastTimestamp: ago(20) }),
    event('p-1', 'FailedScheduling', { eventTime: ago(90), series: { count: 2, lastObservedTime: ago(10) } }),
    event('other', 'Failed', { lastTimestamp: ago(1) }),
  ];
  expect(
    toWarningRows(
      all,
      ['p-1', 'p-2'].map((uid) => ({ metadata: { name: uid, uid } })),
    ),
  ).toMatchObject([
    { object: 'Pod p-1', reason: 'FailedScheduling', count: 2, time: ago(10) },
    { object: 'Pod p-2 and 1 more', reason: 'BackOff', count: 4, time: ago(20) },
  ]);
});

test('an event of Holdfast shows its summary, which has no commands that may have stopped applying', () => {
  const event: CoreEvent = {
    metadata: { name: '', annotations: { 'holdfast.dev/summary': 'Aborted' } },
    involvedObject: { uid: 'u' },
    reportingComponent: 'holdfast',
    message: 'Aborted; start again with `holdfast retry`.',
  };
  const show = (each: CoreEvent) => toWarningRows([each], [{ metadata: { name: 'lobby', uid: 'u' } }])[0]?.message;
  expect(show(event)).toBe('Aborted');
  expect(show({ ...event, metadata: { name: '' } })).toBe('Aborted; start again with `holdfast retry`');
});
