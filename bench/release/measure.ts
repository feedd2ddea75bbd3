/** The `release` part: at each size, rolls workloads at once without a Release, and then as the members of one. */

import { watchChanges } from '../../devstack/watch.ts';
import { commands, releases } from '../../kubernetes/resource-types.ts';
import { type RunOptions, type Testbed, withContender } from '../contenders.ts';
import { deleteGroup, type Group, type Timing, timeCreate, timeRoll, workloadName } from '../timing.ts';
import { benchImage, NAMESPACE, resourceOf } from '../workloads.ts';
import {
  type BenchStage,
  closedWindowAtMs,
  joinPatch,
  patchMembers,
  RELEASE_REF,
  splitIntoStages,
  versionPatch,
} from './objects.ts';
import { measureRefills, type Refills } from './refills.ts';
import { type Cost, cpuMsPerMember, ReleaseRun, sumCosts, type WaitCost } from './run.ts';
import { Timeline } from './timeline.ts';

export interface ReleaseBenchOptions {
  /** The sizes. */
  members: readonly number[];
  /** How long each of the two waits is measured. */
  idleSeconds: number;
}

export interface StageResult extends Cost {
  members: number;
  maxConcurrent: number;
  refills: Refills;
}

export interface ReleaseResult {
  members: number;
  idleSeconds: number;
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
const WARM_UP_MEMBERS = 50;

/**
 * Each size gets a new cluster, and the same small Release as a warm-up. Otherwise the fixed cost of JIT compilation
 * would weigh most on the smallest size, and hide growth.
 */
export async function measureRelease(options: ReleaseBenchOptions, run: RunOptions): Promise<ReleaseResult[]> {
  const results: ReleaseResult[] = [];
  for (const members of options.members) {
    // Leaves room for terminating pods.
    const result = await withContender('rolling', 2 * members * PODS_EACH, run, async (testbed) => {
      await warmUp(testbed, Math.min(WARM_UP_MEMBERS, ...options.members));
      const group: Group = { prefix: 'member', workloads: members, podsEach: PODS_EACH };
      return await withWatches(testbed, (context) => measureRolls(context, group, options.idleSeconds));
    });
    results.push(result);
  }
  return results;
}

async function warmUp(testbed: Testbed, members: number): Promise<void> {
  const group: Group = { prefix: 'warm-up', workloads: members, podsEach: PODS_EACH };
  const labeled: Testbed = { ...testbed, log: (line) => testbed.log(`warm-up: ${line}`) };
  await withWatches(labeled, (context) => measureRolls(context, group, 0));
  await testbed.operator.cluster.delete(releases, RELEASE_REF);
  await deleteGroup(labeled, group);
}

interface Context {
  testbed: Testbed;
  timeline: Timeline;
  releaseRun: ReleaseRun;
}

/** The watches also run during the roll without a Release, so that both rolls pay for them. */
async function withWatches<T>(testbed: Testbed, use: (context: Context) => Promise<T>): Promise<T> {
  const { cluster } = testbed.operator;
  const timeline = new Timeline(PODS_EACH, benchImage(VERSIONS.released));
  const releaseRun = new ReleaseRun(testbed);
  const stopped = new AbortController();
  const selection = { namespace: NAMESPACE, signal: stopped.signal };
  testbed.podWatch.onChange((change) => timeline.applyPod(change, performance.now()));
  const watches = Promise.all([
    watchChanges(cluster, resourceOf(testbed.kind), selection, ({ object }) =>
      timeline.applyMember(object, performance.now()),
    ),
    watchChanges(cluster, commands, selection, ({ object }) => timeline.applyCommand(object, performance.now())),
    watchChanges(cluster, releases, selection, ({ object }) => releaseRun.observe(object)),
  ]);
  const failure = watches.then(() => Promise.reject(new Error('the watches have ended')));
  try {
    return await Promise.race([use({ testbed, timeline, releaseRun }), failure]);
  } finally {
    stopped.abort();
  }
}

async function measureRolls(context: Context, group: Group, idleSeconds: number): Promise<ReleaseResult> {
  const { testbed } = context;
  const { workloads: members, podsEach } = group;
  testbed.log(`release: creating ${members} x ${podsEach} pods`);
  await timeCreate(testbed, group);
  testbed.log('release: rolling them without a Release');
  const withoutRelease = await timeRoll(testbed, group, VERSIONS.withoutRelease);
  const names = Array.from({ length: members }, (_, index) => workloadName(group, index));
  return { members, idleSeconds, podsEach, withoutRelease, ...(await release(context, names, idleSeconds)) };
}

async function release(
  { testbed, timeline, releaseRun }: Context,
  members: string[],
  idleSeconds: number,
): Promise<Pick<ReleaseResult, 'edit' | 'stages' | 'waits'>> {
  const { log } = testbed;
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
  log(`release: controller CPU ms per member: ${results.map((each) => cpuMsPerMember(each).toFixed(0)).join(', ')}`);
  return { edit, stages: results, waits: { pause, window } };
}

const toStageResult = ({ members, maxConcurrent }: BenchStage, cost: Cost, refills: Refills): StageResult => ({
  members: members.length,
  maxConcurrent,
  ...cost,
  refills,
});
