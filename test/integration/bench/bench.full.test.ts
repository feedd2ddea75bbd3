/** Checks that the benchmark runs on the devstack. It asserts no speed. */

import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type BudgetResult, SCENARIOS } from '../../../bench/budget/measure.ts';
import type { CapacityResult } from '../../../bench/capacity/measure.ts';
import type { DashboardResult } from '../../../bench/dashboard/measure.ts';
import type { DeploymentResult } from '../../../bench/deployments/measure.ts';
import type { FleetResult } from '../../../bench/fleet/measure.ts';
import type { GrowthResult } from '../../../bench/growth/measure.ts';
import type { ReleaseResult } from '../../../bench/release/measure.ts';
import type { ReplicaResult } from '../../../bench/replicas/measure.ts';
import type { SpeedResult } from '../../../bench/speed/measure.ts';
import { chosenKubernetesVersion, NEWEST_KUBERNETES } from '../../../devstack/binaries.ts';
import { CHROMIUM } from '../../../devstack/chromium.ts';
import { run } from '../../../devstack/run.ts';
import { ROOT } from '../../support/commands.ts';
import { describeWith } from '../../support/prerequisites.ts';

interface Results {
  kubernetes: string;
  speed: SpeedResult;
  growth: GrowthResult[];
  budget: BudgetResult[];
  deployments: DeploymentResult;
  capacity: CapacityResult;
  replicas: ReplicaResult;
  release: [ReleaseResult];
  fleet: FleetResult;
  dashboard: DashboardResult;
}

const bench = async (...args: string[]): Promise<Results> =>
  JSON.parse(await run(process.execPath, ['bench/main.ts', '--json', ...args], { cwd: ROOT }));

test('the benchmark measures every row for the native controller and for Holdfast', async () => {
  const sizes = ['--pods=4', '--workloads=2', '--pods-each=2', '--edits=1'];
  const { kubernetes, speed } = await bench('--contenders=native,rolling', '--rounds=1', ...sizes);
  expect(kubernetes).toContain(chosenKubernetesVersion() ?? NEWEST_KUBERNETES);
  expect(speed.turns.map(({ contender }) => contender)).toEqual(['native', 'rolling']);
  for (const { create, roll, createMany, rollMany, edit, peakMemoryMb } of speed.turns) {
    for (const timing of [create, roll, createMany, rollMany]) expect(timing?.seconds).toBeGreaterThan(0);
    for (const figure of [edit?.firstWriteMs[0], peakMemoryMb]) expect(figure).toBeGreaterThan(0);
  }
  const [native, rolling] = speed.turns;
  expect(native?.rollMany?.cpuMs['native-controllers']).toBeGreaterThan(0);
  expect(native?.rollMany?.cpuMs).not.toHaveProperty('operator');
  expect(native?.create?.writes['replicaset-controller']?.['create pods']).toBe(4);
  expect(rolling?.rollMany?.cpuMs.operator).toBeGreaterThan(0);
  expect(rolling?.rollMany?.cpuMs).not.toHaveProperty('native-controllers');
  expect(rolling?.create?.writes.holdfast?.['create pods']).toBe(4);
  expect(rolling?.edit?.history?.events).toBeGreaterThan(0);
});

test('the benchmark measures Argo Rollouts together with the ReplicaSet controller', async () => {
  const { speed } = await bench('--contenders=argo-rollouts', '--rounds=1', '--rows=roll', '--pods=4');
  const roll = speed.turns[0]?.roll;
  expect(roll?.writes['rollouts-controller']?.['create replicasets']).toBe(1);
  expect(roll?.writes['replicaset-controller']?.['create pods']).toBe(4);
  expect(roll?.cpuMs['rollouts-controller']).toBeGreaterThan(0);
});

test('the benchmark measures one size of an in-place update, and profiles the controller', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'holdfast-profile-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const { growth } = await bench('--parts=large', '--large-pods=4', '--contenders=in-place', `--cpu-profile=${dir}`);
  expect(growth).toMatchObject([{ contender: 'in-place', unit: 'pod', workloads: 1, podsEach: 4 }]);
  expect(growth[0]?.roll.cpuMs.operator).toBeGreaterThan(0);
  expect(readdirSync(join(dir, 'in-place'))).toContainEqual(expect.stringMatching(/\.cpuprofile$/));
});

test('the benchmark rolls Deployments under both controllers, and leaves some idle', async () => {
  const sizes = ['--deployments=2', '--pods-each=4', '--idle-deployments=3', '--idle-seconds=1'];
  const { turns, idle } = (await bench('--parts=deployments', '--rounds=1', ...sizes)).deployments;
  expect(turns.map(({ contender }) => contender)).toEqual(['native', 'replace']);
  for (const { create, roll } of turns)
    for (const { writes } of [create, roll]) expect(writes['replicaset-controller']?.['create pods']).toBe(8);
  const [native, replace] = turns;
  expect(native?.roll.writes['deployment-controller']?.['create replicasets']).toBeGreaterThanOrEqual(2);
  expect(replace?.roll.writes).not.toHaveProperty('deployment-controller');
  expect(replace?.eventsPerRollout).toBeGreaterThan(0);
  expect(idle?.events).toBe(0);
});

test('the benchmark counts what each operation and each idle object sends to Temporal', async () => {
  const { operations, empty, idle } = (await bench('--parts=capacity', '--rounds=1', '--idle-seconds=12')).capacity;
  for (const [name, [usage]] of Object.entries(operations)) {
    expect(usage?.starts, name).toBeGreaterThan(0);
    expect(usage?.calls.RespondWorkflowTaskCompleted, name).toBeGreaterThan(0);
  }
  expect(operations.rollout[0]?.heartbeats).toBeGreaterThan(0);
  expect(operations.canary[0]?.timers).toBeGreaterThanOrEqual(2);
  expect(operations.hookRun[0]?.starts).toBe(1);
  // The rollout, and a HookRun for each pod.
  expect(operations.hookedRollout[0]?.starts).toBe(11);
  expect(empty).toMatchObject({ seconds: 12, total: { starts: 0, events: 0, heartbeats: 0 } });
  expect(idle.kinds).toMatchObject({
    gamedeployment: { objects: 5, events: 0 },
    deployment: { objects: 2, events: 0 },
    computenode: { objects: 1, events: 0 },
  });
});

test('the benchmark attributes pod writes and tasks to two replicas', async () => {
  const { turns } = (await bench('--parts=replicas', '--rounds=1', '--workloads=10', '--pods-each=2')).replicas;
  const { create, roll } = turns[0]!;
  expect(create.leader.podWrites + create.follower.podWrites).toBe(20);
  // The creates, and the deletes whose pod was still in the replica's cache when the response arrived.
  expect(roll.leader.podWrites + roll.follower.podWrites).toBeGreaterThan(20);
  for (const { workflowTasks, cpuMs } of [roll.leader, roll.follower]) {
    expect(workflowTasks).toBeGreaterThan(0);
    expect(cpuMs).toBeGreaterThan(0);
  }
});

test('the benchmark measures the refills, the waits and the history of a release', async () => {
  const [release] = (await bench('--parts=release', '--members=20', '--idle-seconds=8')).release;
  expect(release.stages).toMatchObject([
    { members: 6, maxConcurrent: 1, refills: { count: 5 } },
    { members: 14, maxConcurrent: 10, refills: { count: 4 } },
  ]);
  for (const { seconds, events, cpuMs, refills } of release.stages)
    for (const figure of [seconds, events, cpuMs.operator, refills.fromAvailable.firstWrite.medianMs])
      expect(figure).toBeGreaterThan(0);
  expect(release.withoutRelease.seconds).toBeGreaterThan(0);
  for (const wait of Object.values(release.waits)) {
    expect(wait.scalings).toBeGreaterThan(0);
    expect(wait.events).toBe(0);
  }
});

test('the benchmark counts the writes of claims, and times them and their replacements', async () => {
  const { fleet } = await bench('--parts=fleet', '--fleet-pods=50', '--fleet-seconds=2');
  expect(fleet).toMatchObject({ claims: 10, buffer: 10, writes: { holdfast: { 'create pods': 10 } } });
  expect(fleet.writes.claimant?.['patch pods']).toBeGreaterThanOrEqual(10);
  for (const { p99Ms } of [fleet.claim, fleet.barePatch, fleet.replacement]) expect(p99Ms).toBeGreaterThan(0);
});

test('the benchmark measures the cost of one pod at a time, and of a claim', async () => {
  const { budget } = await bench('--parts=budget', '--budget-pods=25');
  expect(budget.map(({ scenario }) => scenario)).toEqual(SCENARIOS);
  for (const { controllerMs } of budget) expect(controllerMs).toBeGreaterThan(0);
});

describeWith([CHROMIUM], 'the dashboard part', () => {
  test('times the pages, and sees the watches of a page open and close', async () => {
    const sizes = ['--dashboard-workloads=120', '--dashboard-pods=300', '--page-loads=10'];
    const { overview, workload, memory } = (await bench('--parts=dashboard', ...sizes)).dashboard;
    for (const { medianMs } of [overview.shown, overview.change, overview.list, ...Object.values(workload)])
      expect(medianMs).toBeGreaterThan(0);
    expect(overview.scriptBytes).toBeGreaterThan(0);
    expect(memory.map(({ loads }) => loads)).toEqual([2, 4, 6, 8, 10]);
    for (const { heapMb, watches } of memory) {
      expect(heapMb).toBeGreaterThan(0);
      expect(watches.open).toBeGreaterThan(0);
      expect(watches.closed).toBe(0);
    }
  });
});
