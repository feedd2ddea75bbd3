import { expect, it } from 'vitest';
import { getUnavailableBlockers } from './blockers.ts';

const waiting = (reason: string) => [{ name: 'game', state: { waiting: { reason } } }];

it.each([
  ['CrashLoopBackOff', { containerStatuses: waiting('CrashLoopBackOff') }],
  ['ErrImagePull', { containerStatuses: waiting('PodInitializing'), initContainerStatuses: waiting('ErrImagePull') }],
  [undefined, { containerStatuses: [{ name: 'game', state: { terminated: { reason: 'Error' } } }] }],
])('an unavailable pod has the container reason %s', (want, status) => {
  const unavailable = [{ name: 'a', isScheduled: true, pod: { metadata: {}, status } }];
  expect(getUnavailableBlockers({ unavailable } as never).map((each) => each.containerReason)).toEqual([want]);
});
