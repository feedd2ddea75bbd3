/** One seeded run: random actions on two clusters that share a bucket, and then time for everything to be reported. */

import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { setImmediate } from 'node:timers/promises';
import { vi } from 'vitest';
import { Random } from '../random.ts';
import { ACTIONS } from './actions/all.ts';
import { uncordon } from './actions/nodes.ts';
import { drainReplicas } from './budgets.ts';
import { Cluster } from './cluster.ts';
import { checkBackupsComplete } from './drained-backups.ts';
import { hasStrandedVm } from './fences.ts';
import { checkAbortsEnded } from './rebuilds.ts';
import { World } from './world.ts';

const ACTION_COUNT = 60;
const TICK_MS = 2_000;
const FINAL_TICKS = 15;
const SCRIPT_TIMEOUT_TICKS = 60;
/** Each seed favors the actions of one theme, because an even mix seldom builds a long chain of related ones. */
const THEMES = [
  [
    'create',
    'delete a VM',
    'take a disk back',
    'erase a disk',
    'wait for long',
    'change the free space',
    'delete the namespace',
  ],
  ['create', 'delete a VM', 'cordon', 'drain', 'remove a drained node', 'uncordon', 'delete a mover'],
  ['drain', 'remove a drained node', 'uncordon', 'migrate', 'abort a migration', 'stop', 'kill a node'],
  ['back up', 'write', 'restore in place', 'undo a restore', 'kill a node', 'recover'],
  ['run the schedule', 'wait for the next listing', 'restore', 'take over', 'create'],
];

/** The weights of a run about fences. It has one cluster, and nearly all of its VMs are on claims. */
const FENCE_WEIGHTS = {
  ...{ create: 8, write: 2, stop: 2, start: 1, 'delete a VM': 1, 'crash the controller': 2, drain: 1, uncordon: 2 },
  ...{ migrate: 5, 'back up': 3, 'restore in place': 2, 'undo a restore': 2, recover: 3, 'delete a dead node': 1 },
  ...{ 'kill a node': 6, 'fence a dead node': 20, 'taint a ready node': 1, 'remove the taint': 3, 'a node returns': 2 },
  ...{ 'change the room': 6, 'change the recovery policy': 4 },
};

const BACKUP_WEIGHTS = {
  ...{ create: 4, write: 2, stop: 1, start: 1, migrate: 1, 'crash the controller': 2, wait: 1 },
  ...{ 'back up': 2, 'back up into a claim': 2, 'drain a node of a backup': 20, uncordon: 3 },
};

const FILE_WEIGHTS = {
  ...{ create: 4, write: 6, stop: 2, start: 4, migrate: 3, 'add or remove a data disk': 2, 'crash the controller': 2 },
  ...{ 'back up': 4, restore: 1, 'restore in place': 6, 'undo a restore': 3, drain: 1, uncordon: 3, wait: 3 },
  ...{ 'delete a VM': 1, 'take a disk back': 1, 'kill a node': 1, recover: 4 },
};

const REBUILD_WEIGHTS = {
  ...{ 'create a VM that rebuilds': 6, write: 8, stop: 1, start: 12, restart: 50, 'restart in the spec': 12, wait: 6 },
  ...{
    'change the image': 20,
    'abort a rebuild': 12,
    'retry a rebuild': 6,
    'delete old user data': 6,
    'lose a pod': 2,
  },
  ...{ migrate: 7, drain: 1, uncordon: 12, 'crash the controller': 6, 'back up': 1, 'erase a disk': 3 },
  ...{ 'add or remove a data disk': 2, 'delete a VM': 1, 'choose a disk': 12 },
};

const repeatByWeight = (weights: Record<string, number>) =>
  Object.entries(weights).flatMap(([name, weight]) => Array<string>(weight).fill(name));

const listWeighted = (theme: string[]) =>
  Object.entries(ACTIONS).flatMap(([name, [weight]]) =>
    Array<string>(weight * (theme.includes(name) ? 40 : 10)).fill(name),
  );

/** A list as `subject` is a script: the names of the actions to take, in order. Needs a manual test clock. */
export async function simulate(
  seed: number,
  subject: 'disks' | 'fences' | 'backups' | 'budgets' | 'files' | 'rebuilds' | string[] = 'disks',
  copies?: World['copies'],
) {
  vi.setSystemTime(Date.UTC(2026, 0, 1));
  const restoreCrypto = seedCrypto(new Random(-seed));
  const world = Object.assign(new World(seed), { copies });
  try {
    if (subject === 'disks') await run(world, ['east', 'west'], listWeighted(THEMES[seed % THEMES.length]!));
    else if (subject === 'backups') await runDrainedBackups(world);
    else if (subject === 'budgets') await runBudgets(world);
    else if (subject === 'rebuilds') await runRebuilds(world);
    else if (subject === 'files')
      await run(
        Object.assign(world, { hasDataFiles: true, dataDiskChance: 0 }),
        ['east'],
        repeatByWeight(FILE_WEIGHTS),
      );
    else if (Array.isArray(subject)) await runScript(world, subject);
    else {
      world.claimChance = 0.9;
      await run(world, ['east'], repeatByWeight(FENCE_WEIGHTS));
    }
  } catch (error) {
    world.violate((error as Error).stack!);
  } finally {
    vi.clearAllTimers();
    restoreCrypto();
  }
  return world;
}

async function runDrainedBackups(world: World) {
  world.dataDiskChance = 0;
  const cluster = new Cluster(world, 'east');
  await act(world, [cluster], repeatByWeight(BACKUP_WEIGHTS));
  cluster.controller.restart();
  await checkBackupsComplete(
    cluster,
    () => tick(world, [cluster]),
    () => {
      for (const machine of cluster.machines.values()) uncordon(cluster, machine);
    },
  );
}

async function runRebuilds(world: World) {
  const cluster = new Cluster(world, 'east');
  await act(world, [cluster], repeatByWeight(REBUILD_WEIGHTS));
  for (const machine of cluster.machines.values()) uncordon(cluster, machine);
  cluster.controller.restart();
  await runTicks(world, [cluster], SCRIPT_TIMEOUT_TICKS);
  checkAbortsEnded(cluster);
  await finish(world, [cluster]);
}

function runBudgets(world: World) {
  const cluster = new Cluster(world, 'east');
  return drainReplicas(cluster, () => tick(world, [cluster]));
}

/** Each action waits until it applies. One that begins with "west: " is taken in a second cluster. */
async function runScript(world: World, script: string[]) {
  const isWest = (line: string) => line.startsWith('west: ');
  const clusters = (script.some(isWest) ? ['east', 'west'] : ['east']).map((name) => new Cluster(world, name));
  for (const line of script) {
    const [cluster, name] = [clusters[isWest(line) ? 1 : 0]!, line.replace('west: ', '')];
    for (let ticks = 0; !(await tryAction(cluster, name)); ticks++) {
      if (ticks === SCRIPT_TIMEOUT_TICKS) return world.violate(`the action "${name}" never applies`);
      await tick(world, clusters);
    }
    await tick(world, clusters);
  }
  await finish(world, clusters);
}

/** Resolves to false if the action does not apply. */
async function tryAction(cluster: Cluster, name: string) {
  const subject = await ACTIONS[name]![1](cluster);
  if (!subject) return false;
  cluster.world.log(`${cluster.name}: ${name}: ${subject}`);
  cluster.world.seen.push(name);
  return true;
}

async function act(world: World, clusters: Cluster[], weighted: string[]) {
  const { random, violations } = world;
  for (let count = 0; count < ACTION_COUNT && violations.length === 0;) {
    const [name, cluster] = [random.pick(weighted)!, clusters.at(random.chance(0.65) ? 0 : -1)!];
    if (!(await tryAction(cluster, name))) continue;
    count++;
    // Most actions meet work in progress.
    await runTicks(world, clusters, 1 + random.below(random.chance(0.3) ? 14 : 3));
  }
}

async function run(world: World, names: string[], weighted: string[]) {
  const clusters = names.map((name) => new Cluster(world, name));
  await act(world, clusters, weighted);
  await finish(world, clusters);
}

/** Ends the faults, gives every event time to appear, and runs the final checks. */
async function finish(world: World, clusters: Cluster[]) {
  const { violations } = world;
  if (violations.length > 0) return;
  world.log('there is room, and the controllers stay up');
  for (const cluster of clusters) {
    cluster.controller.restart();
    cluster.setFull(false);
  }
  do await tick(world, clusters);
  while (clusters.some(hasStrandedVm) && violations.length === 0);
  world.log('the dead nodes are deleted');
  for (const cluster of clusters)
    for (const machine of cluster.machines.values())
      if (machine.isDead && !machine.deletedAtMs) cluster.deleteNode(machine);
  await runTicks(world, clusters, FINAL_TICKS);
  for (const violation of world.finalChecks.flatMap((check) => check() ?? [])) world.violate(violation);
}

async function runTicks(world: World, clusters: Cluster[], count: number) {
  for (let left = count; left > 0; left--) await tick(world, clusters);
}

async function tick(world: World, clusters: Cluster[]) {
  for (const cluster of clusters) {
    const { controller, name } = cluster;
    if (!controller.isUp && world.random.chance(0.4)) {
      world.log(`    ${name}: the controller restarts`);
      controller.restart();
    }
    // The leader's loops make their first pass at a restart. That must not race with the steps.
    await setImmediate();
    await controller.run(world.random);
    await cluster.tick();
  }
  vi.advanceTimersByTime(TICK_MS);
  await setImmediate();
}

/** The product's IDs decide the order of some of its work. Returns the function that undoes this. */
function seedCrypto(random: Random) {
  const { randomUUID, randomInt } = crypto;
  const fill = (pattern: string) => pattern.replace(/x/g, () => random.below(16).toString(16));
  Object.assign(crypto, { randomUUID: () => fill('xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'), randomInt: () => 0 });
  syncBuiltinESMExports();
  return () => {
    Object.assign(crypto, { randomUUID, randomInt });
    syncBuiltinESMExports();
  };
}
