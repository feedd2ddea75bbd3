/** The `release` part: rolls many workloads at once without a Release, and then as the members of one. */

import { watchChanges } from '../../devstack/watch.ts';
import { commands, releases } from '../../kubernetes/resource-types.ts';
import { type RunOptions, type Testbed, withContender } from '../contenders.ts';
import { type Group, type Timing, timeCreate, timeRoll, workloadName } from '../timing.ts';
import { benchImage, NAMESPACE, resourceOf } from '../workloads.ts';
import {
  type BenchStage,
  closedWindowAtMs,
  joinPatch,
  patchMembers,
  splitIntoStages,
  versionPatch,
} from './objects.ts';
import { measureRefills, type Refills } from './refills.ts';
import { type Cost, ReleaseRun, sumCosts, type WaitCost } from './run.ts';
import { Timeline } from './timeline.ts';

export interface ReleaseBenchOptions {
  members: number;
  /** How long each of the two waits is measured. */
  idleSeconds: number;
}

export interface StageResult extends Cost {
  members: number;
  maxConcurrent: number;
  refills: Refills;
}

export interface ReleaseResult extends ReleaseBenchOptions {
  podsEach: number;
  withoutRelease: Timing;
  /** From the first edit until every member waits for admission. */
  edit: Cost;
  /** From the start of each stage until its members are confirmed, without its wait. */
  stages: StageResult[];
  waits: Record<'pause' | 'window', WaitCost>;
}

const PODS_EACH = 2;
/** The workloads are created with version 1. */
const VERSIONS = { withoutRelease: 2, released: 3 };
/** Of each stage, so that both waiting and updated members scale. */
const SCALED_MEMBERS = 5;

export function measureRelease(options: ReleaseBenchOptions, run: RunOptions): Promise<ReleaseResult> {
  // Leaves room for terminating pods.
  return withContender('rolling', 2 * options.members * PODS_EACH, run, async (testbed) => {
    const { cluster } = testbed.operator;
    const timeline = new Timeline(PODS_EACH, benchImage(VERSIONS.released));
    const releaseRun = new ReleaseRun(testbed);
    const stopped = new AbortController();
    const selection = { namespace: NAMESPACE, signal: stopped.signal };
    // The watches also run during the roll without a Release, so that both rolls pay for them.
    testbed.podWatch.onChange((change) => timeline.applyPod(change, performance.now()));
    const watches = Promise.all([
      watchChanges(cluster, resourceOf(run.kind), selection, ({ object }) =>
        timeline.applyMember(object, performance.now()),
      ),
      watchChanges(cluster, commands, selection, ({ object }) => timeline.applyCommand(object, performance.now())),
      watchChanges(cluster, releases, selection, ({ object }) => releaseRun.observe(object)),
    ]);
    const failure = watches.then(() => Promise.reject(new Error('the watches have ended')));
    try {
      return await Promise.race([measureRolls({ testbed, timeline, releaseRun, log: run.log }, options), failure]);
    } finally {
      stopped.abort();
    }
  });
}

interface Context extends Pick<RunOptions, 'log'> {
  testbed: Testbed;
  timeline: Timeline;
  releaseRun: ReleaseRun;
}

async function measureRolls(context: Context, options: ReleaseBenchOptions): Promise<ReleaseResult> {
  const { testbed, log } = context;
  const group: Group = { prefix: 'member', workloads: options.members, podsEach: PODS_EACH };
  log(`release: creating ${options.members} x ${PODS_EACH} pods`);
  await timeCreate(testbed, group);
  log('release: rolling them without a Release');
  const withoutRelease = await timeRoll(testbed, group, VERSIONS.withoutRelease);
  const members = Array.from({ length: options.members }, (_, index) => workloadName(group, index));
  return { ...options, podsEach: PODS_EACH, withoutRelease, ...(await release(context, members, options.idleSeconds)) };
}

async function release(
  { testbed, timeline, releaseRun, log }: Context,
  members: string[],
  idleSeconds: number,
): Promise<Pick<ReleaseResult, 'edit' | 'stages' | 'waits'>> {
  const stages = splitIntoStages(members);
  const [serial, parallel] = stages;
  const scaled = stages.flatMap((stage) => stage.members.slice(0, SCALED_MEMBERS));
  const measureWait = (openRollouts: number): Promise<WaitCost> =>
    releaseRun.measureWait({ members: scaled, podsEach: PODS_EACH, seconds: idleSeconds, openRollouts });
  const refillsOf = (stage: BenchStage): Refills =>
    measureRefills(timeline.timesOf(stage.members), stage.maxConcurrent);

  for (const stage of stages) await patchMembers(testbed, stage.members, joinPatch(stage, VERSIONS.withoutRelease));
  await releaseRun.start(stages, VERSIONS.withoutRelease, closedWindowAtMs());
  log('release: editing the members');
  const edit = await releaseRun.measure(members.length, async () => {
    await patchMembers(testbed, members, versionPatch(VERSIONS.released));
    await releaseRun.until('the wait of all members', () => timeline.countAt('Waiting') === members.length);
  });

  log(`release: ${serial.members.length} members, one at a time, and a pause`);
  timeline.reset();
  const untilPause = await releaseRun.measure(members.length, async () => {
    await releaseRun.apply(stages, VERSIONS.released, closedWindowAtMs());
    await releaseRun.untilReason('PausedByStage');
  });
  const serialRefills = refillsOf(serial);
  const pause = await measureWait(members.length);
  const afterPause = await releaseRun.measure(parallel.members.length, async () => {
    await releaseRun.resume();
    await releaseRun.untilReason('WaitingForWindow');
  });

  log(`release: a closed window, and ${parallel.members.length} members, ${parallel.maxConcurrent} at a time`);
  const window = await measureWait(parallel.members.length);
  timeline.reset();
  const inWindow = await releaseRun.measure(0, async () => {
    await releaseRun.apply(stages, VERSIONS.released, Date.now());
    await releaseRun.untilReason('ReleaseCompleted');
  });
  const results = [
    toStageResult(serial, sumCosts([untilPause, afterPause]), serialRefills),
    toStageResult(parallel, inWindow, refillsOf(parallel)),
  ];
  return { edit, stages: results, waits: { pause, window } };
}

const toStageResult = ({ members, maxConcurrent }: BenchStage, cost: Cost, refills: Refills): StageResult => ({
  members: members.length,
  maxConcurrent,
  ...cost,
  refills,
});
