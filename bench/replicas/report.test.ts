import { expect, test } from 'vitest';
import type { Timing } from '../timing.ts';
import type { ReplicaResult, ReplicaWork } from './measure.ts';
import { formatReplicaReport } from './report.ts';

const TIMING: Timing = { pods: 10, seconds: 1, podsPerSecond: 10, firstWriteMs: 1, cpuMs: {}, writes: {} };

const work = (podWrites: number): ReplicaWork => ({
  podWrites,
  workflowTasks: 1,
  activities: 0,
  localActivities: 1,
  cpuMs: 1,
});

function aTurn(round: number, followerWrites: number): ReplicaResult['turns'][number] {
  const operation = { timing: TIMING, leader: work(20 - followerWrites), follower: work(followerWrites) };
  return { round, contender: 'rolling', peakMemoryMb: 1, create: operation, roll: operation };
}

test("gives the follower's share of each kind of work, unless there was none", () => {
  const text = formatReplicaReport({
    rounds: 3,
    workloads: 5,
    podsEach: 2,
    turns: [aTurn(1, 8), aTurn(2, 11), aTurn(3, 9)],
  });
  expect(text).toMatch(/^roll 5 x 2: pod writes +11 \(9-12\) +9 \(8-11\) +45 \(40-55\)$/m);
  expect(text).toMatch(/^roll 5 x 2: activities .* -$/m);
});
