import { expect, test, vi } from 'vitest';
import { claim, MatchFixture } from '../../test/support/fixtures/matches.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { timeEmptyBuffers } from './empty-buffers.ts';

useTestClock('manual');

test('counts the time without a free pod, while the workload wants one and this process leads', () => {
  const match = new MatchFixture();
  let total = 0;
  const stop = timeEmptyBuffers(match.ports, { countEmptySeconds: (_, seconds) => (total += seconds) });
  const afterTenSeconds = () => {
    vi.advanceTimersByTime(10_000);
    return total;
  };
  expect(afterTenSeconds()).toBe(0);
  match.write(claim('match-1'));
  expect(afterTenSeconds()).toBe(10);
  for (const spec of [{ replicas: 0, fleet: { maxPods: 9 } }, { replicas: 1 }]) {
    match.cluster.put('gamedeployments', aWorkload(spec));
    expect(afterTenSeconds()).toBe(10);
  }
  match.cluster.put('gamedeployments', match.workload);
  expect(afterTenSeconds()).toBe(20);
  stop();
  expect(afterTenSeconds()).toBe(20);
});
