/** Every reason that needs attention reaches a Notifier. */
import { expect, test } from 'vitest';
import { recordedEvent } from '../../test/support/fixtures/notifiers.ts';
import { makeInput, ROLLOUT_DUE } from '../../test/support/fixtures/status.ts';
import { isFailure, readAttention } from '../outcome/attention.ts';
import { BLOCKER_REASONS, factsOf, REASONS } from '../reasons.ts';
import { PHASE_BY_REASON } from '../release/reasons.ts';
import type { Blocker } from '../workload/plan/types.ts';
import { computeStatusEvents } from '../workload/status/events.ts';
import { computeStatus } from '../workload/status/status.ts';
import { classify } from './classify.ts';

const send = (kind: string, reason: string, type = isFailure({ reason }) ? 'Warning' : 'Normal') =>
  classify(recordedEvent(reason, { type }, kind))?.event;
const wanted = (reason: string) => (isFailure({ reason }) ? expect.stringMatching(/Failed|Aborted/) : 'Paused');

test.each(Object.keys(REASONS).filter((reason) => factsOf(reason).needs !== 'nobody'))('%s has a rule', (reason) => {
  for (const kind of ['GameDeployment', 'GameStatefulSet', 'Deployment'])
    expect(send(kind, reason)).toEqual(wanted(reason));
});

test.each(Object.entries(PHASE_BY_REASON).filter(([, phase]) => phase !== 'Progressing'))(
  '%s of a Release has a rule',
  (reason) => expect(send('Release', reason, 'Warning')).toBeDefined(),
);

const BLOCKERS = Object.keys(BLOCKER_REASONS) as Blocker['reason'][];
const STALLING = BLOCKERS.filter((reason) => factsOf(reason).needs === 'repair' && !factsOf(reason).isRetried);

test.each(STALLING)('the verdict %s of a game workload is sent once, whichever notice comes before it', (reason) => {
  const before = computeStatus(makeInput(ROLLOUT_DUE));
  const notices = BLOCKERS.filter((other) => other !== reason).map((other) => [
    { reason: other, message: 'Another cause.', isNotice: true as const },
  ]);
  for (const notice of [[], ...notices]) {
    const status = computeStatus(
      makeInput({ ...ROLLOUT_DUE, blockers: [...notice, { reason, message: 'The cause.' }] }),
    );
    expect(readAttention(status.conditions)?.reason).toBe(reason);
    const events = computeStatusEvents(before, status).filter((event) => event.reason === reason);
    expect(
      events.map(({ type }) => send('GameDeployment', reason, type)),
      notice[0]?.reason,
    ).toEqual(['Failed']);
  }
});

const NOTICE: Blocker = { reason: 'InPlaceNotPossible', message: 'Pods are recreated.', isNotice: true };
const FAILED: Blocker = { reason: 'GateFailed', message: 'A hook failed.' };

test.each<[string, Blocker[][], string[][]]>([
  ['a notice becomes a failure', [[NOTICE], [{ ...NOTICE, isNotice: undefined }]], [[NOTICE.reason]]],
  ['a failure outlasts a notice', [[NOTICE], [NOTICE, FAILED], [FAILED]], [[FAILED.reason], []]],
])('the verdict has one event when %s', (_, blockersOverTime, wanted) => {
  const statuses = blockersOverTime.map((blockers) => computeStatus(makeInput({ ...ROLLOUT_DUE, blockers })));
  const events = statuses.slice(1).map((status, index) => computeStatusEvents(statuses[index]!, status));
  expect(events.map((each) => each.map(({ reason }) => reason))).toEqual(wanted);
});
