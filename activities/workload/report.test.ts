import { expect, it } from 'vitest';
import { computeStatusEvents } from '../../core/workload/status/events.ts';
import { computeStatus } from '../../core/workload/status/status.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { buildEventObject, type EventNote } from '../../kubernetes/event-format.ts';
import { makeInput, paused, ROLLOUT_DUE } from '../../test/support/fixtures/status.ts';
import { recordEvents } from './report.ts';

it('gives the event of a pause its summary and position, for Notifiers', () => {
  const input = makeInput(ROLLOUT_DUE, { view: paused('PausedByCanaryPauseStep') });
  const status = computeStatus(input);
  const notes: EventNote[] = [];
  const ports = { recorder: { record: (note: EventNote) => notes.push(note) } };
  recordEvents(
    ports as never,
    { ...input.planInput.workload, status } as GameWorkload,
    computeStatusEvents({}, status),
  );
  const pause = notes.find(({ reason }) => reason === 'PausedByCanaryPauseStep')!;
  const event = buildEventObject(pause, { controller: 'c', instance: 'i' }, 's', {
    at: new Date(0),
    lastTimestamp: '',
  });
  expect(event.metadata.annotations).toEqual({
    'holdfast.dev/revision': status.updateRevision,
    'holdfast.dev/step': '1',
    'holdfast.dev/summary': 'Step 1 is paused and waits for a user',
  });
});
