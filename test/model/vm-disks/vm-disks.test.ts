import { expect, test } from 'vitest';
import { useTestClock } from '../../support/test-clock.ts';
import { IS_FULL, seeds } from '../../support/tier.ts';
import { ACTIONS } from './actions/all.ts';
import { BUDGET_SITUATIONS } from './budgets.ts';
import { FILE_SITUATIONS } from './data-files.ts';
import { BACKUP_SITUATIONS } from './drained-backups.ts';
import { DRAIN_SITUATIONS } from './drains.ts';
import { FENCE_SITUATIONS } from './fences.ts';
import { LOSSES } from './invariants.ts';
import { REBUILD_SITUATIONS } from './rebuilds.ts';
import { simulate } from './simulation.ts';

useTestClock('manual');

/** The runs about disks draw these too, but seldom. */
const FENCE_ACTIONS = [
  'taint a ready node',
  'remove the taint',
  'a node returns',
  'change the room',
  'change the recovery policy',
];

const REMOVAL = ['drain', 'remove a drained node'];
const LOST_WITH_NODE = ['a drain reported an only copy', 'its drained node was removed'];

/**
 * Too few random runs reach these situations, so a script does. Its actions begin with a running VM that has `onCordon: Stay`.
 * A drain takes every other disk along, and does not end while that VM runs.
 */
const SCRIPTS = [
  { name: "a stopped VM's disk stays on a drained node", actions: ['stop', ...REMOVAL], situations: LOST_WITH_NODE },
  {
    name: 'a kept disk stays on a drained node',
    actions: ['delete a VM', 'let a disk stay', ...REMOVAL],
    situations: LOST_WITH_NODE,
  },
  {
    name: 'a node dies during a restore in place',
    actions: ['back up', 'restore in place', 'kill a node', 'fence a dead node'],
    situations: ['a node was fenced during a restore'],
  },
  {
    name: 'another cluster takes the backups over',
    actions: [
      ...[
        'run the schedule',
        'see a backup end',
        'west: take over',
        'west: wait for the next listing',
        'west: restore',
        'west: see a restore end',
      ],
      ...['west: run the schedule', 'west: see a backup end', 'west: wait for the next listing'],
    ],
    situations: ['a backup expired after a takeover'],
  },
];

const [ON_NODE, ON_CLAIM] = ['create a VM on its node', 'create a VM on a claim'];
const DELETE_NAMESPACE = ['write', 'keep the namespace away', 'delete the namespace'];

/** These begin without a VM. */
const RETURNS = [
  { name: 'its node', actions: [ON_NODE, 'write', 'delete a VM', ON_NODE, 'write'], situations: [] },
  {
    name: 'a claim of a deleted namespace',
    actions: [ON_CLAIM, ...DELETE_NAMESPACE, 'let the namespace return', ON_CLAIM, 'write'],
    situations: ['a volume got a new claim'],
  },
];

/** Seeds 1 to 16, which every gate plays, reach all of these. */
const DISK_SITUATIONS = [
  ...Object.keys(ACTIONS).filter((name) => ACTIONS[name]![0] > 0 && !FENCE_ACTIONS.includes(name)),
  ...Object.keys(LOSSES).filter((loss) => !REBUILD_SITUATIONS.includes(loss)),
  ...DRAIN_SITUATIONS,
  'a VM got its disk back',
  ...['a disk moved', 'a disk was restored', 'a disk was restored elsewhere'],
  ...['a backup expired', 'a backup expired after a takeover'],
  ...['a restore in place succeeded', 'a restore in place met damage', 'a guest got its replaced disk back'],
].filter((situation) => !SCRIPTS.some(({ situations }) => situations.includes(situation)));

const SHOWN_LINES = 60;

/** `HOLDFAST_DISK_SEED=7` runs only that seed, and prints its whole trace. */
const REPLAYED = Number(process.env.HOLDFAST_DISK_SEED);

/** The rarest of the `situations` needs `atLeast` runs. `npm test` plays a quarter of them, and so does not require each. */
async function check(subject: Parameters<typeof simulate>[1], situations: string[], atLeast: number) {
  const counts = Object.fromEntries(situations.map((situation) => [situation, 0]));
  const played = seeds(100, { atLeast: IS_FULL ? atLeast : Math.ceil(atLeast / 4) });
  for (const seed of REPLAYED ? [REPLAYED] : played) {
    const { violations, trace, seen } = await simulate(seed, subject);
    if (REPLAYED) process.stdout.write(`${trace.join('\n')}\n`);
    expect(violations, [`HOLDFAST_DISK_SEED=${seed}`, ...trace.slice(-SHOWN_LINES)].join('\n')).toEqual([]);
    for (const situation of seen) counts[situation] = (counts[situation] ?? 0) + 1;
  }
  if (IS_FULL && !REPLAYED)
    expect(
      situations.filter((situation) => counts[situation] === 0),
      JSON.stringify(counts),
    ).toEqual([]);
}

test("the last copy of a disk goes only by a person's choice or with a dead node, and with an event", () =>
  check('disks', DISK_SITUATIONS, 16));

test.for(SCRIPTS)('the promises hold if $name', async ({ actions, situations }) => {
  const { violations, trace, seen } = await simulate(1, ['create a VM that stays', 'write', ...actions]);
  expect(violations, trace.join('\n')).toEqual([]);
  expect(seen, trace.join('\n')).toEqual(expect.arrayContaining(situations));
});

test.for(RETURNS)('a VM that is created again gets its disk back from $name', async ({ actions, situations }) => {
  const { violations, trace, seen } = await simulate(1, actions);
  expect(violations, trace.join('\n')).toEqual([]);
  expect(seen, trace.join('\n')).toEqual(expect.arrayContaining([...situations, 'a VM got its disk back']));
});

test('a VM from another image gets the disk that is chosen', async () => {
  const script = [ON_NODE, 'write', 'delete a VM', 'create a VM that names its kept disk', 'write'];
  const { violations, trace, seen } = await simulate(1, script);
  expect(violations, trace.join('\n')).toEqual([]);
  expect(seen, trace.join('\n')).toContain('a VM got the disk that was chosen');
});

test("a drain takes a deleted namespace's disk along", async () => {
  const { violations, trace, seen } = await simulate(1, [ON_NODE, ...DELETE_NAMESPACE, ...REMOVAL]);
  expect(violations, trace.join('\n')).toEqual([]);
  expect(seen, trace.join('\n')).toContain("a deleted namespace's disk moved");
});

test('a VM leaves a fenced node by itself exactly if it keeps its disks, and never runs twice', () =>
  check('fences', [...FENCE_ACTIONS, ...FENCE_SITUATIONS], 6));

test('an eviction never fails a backup, and a cordon never keeps one from completing', () =>
  check('backups', BACKUP_SITUATIONS, 4));

test("a drain keeps as many replicas serving as the user's budget asks for, and ends", () =>
  check('budgets', BUDGET_SITUATIONS, 8));

test('a data disk beside the root disk keeps its data, unless a person takes it back or its node dies', () =>
  check('files', FILE_SITUATIONS, 8));

test('a rebuild needs a request, keeps every write to a data disk and the last good root disk, and can be aborted', () =>
  check('rebuilds', REBUILD_SITUATIONS, 8));

test('an abort imports the earlier image again, with its user data, if the kept disk is gone', async () => {
  const { violations, trace, seen } = await simulate(1, [
    ...['create a VM that rebuilds', 'write', 'name a good image', 'restart', 'write', 'delete old user data'],
    ...['erase a disk', 'see an erasure end', 'abort a rebuild', 'write', 'wait', 'wait'],
  ]);
  expect(violations, trace.join('\n')).toEqual([]);
  expect(seen).not.toContain('rebuilds gave it up');
  expect(seen).toEqual(
    expect.arrayContaining(['an abort imported the earlier image again', 'a guest got user data whose Secret is gone']),
  );
});

test('a VM that is created again after rebuilds takes its latest root disk', async () => {
  const { violations, trace, seen } = await simulate(1, [
    ...['create a VM that rebuilds', 'write', 'name a good image', 'restart', 'write'],
    ...['name the first image, and retain', 'restart', 'write', 'delete a VM', 'create it again', 'write'],
  ]);
  expect(violations, trace.join('\n')).toEqual([]);
  expect(seen).toContain('a VM got its disk back');
});

test('an excluded data disk keeps its latest data through a restore in place and its undo', async () => {
  const restore = ['restore in place', 'see a restore end', 'write', 'undo a restore', 'see an undo end'];
  const { violations, trace, seen } = await simulate(1, [
    'create a VM with data disks',
    'back up',
    'write',
    ...restore,
  ]);
  expect(violations, trace.join('\n')).toEqual([]);
  expect(seen).toEqual(expect.arrayContaining(['a restore kept an excluded disk', 'an undo kept an excluded disk']));
});

test('an undo expands the earlier claim before it carries a new data disk into it', async () => {
  const restore = ['back up', 'restore in place', 'see a restore end'];
  const addDisk = ['add the excluded disk', 'stop', 'start', 'see the excluded disk', 'write'];
  const { violations, trace, seen } = await simulate(1, [
    ON_CLAIM,
    ...restore,
    ...addDisk,
    'undo a restore',
    'see an undo end',
  ]);
  expect(violations, trace.join('\n')).toEqual([]);
  expect(seen).toEqual(expect.arrayContaining(['a claim was expanded for a carry', 'an undo kept an excluded disk']));
});

test('a restore that cannot read an excluded disk ends once its entry is removed', async () => {
  const { violations, trace, events } = await simulate(1, [
    ...['create a VM with data disks', 'back up', 'write', 'break the excluded disk', 'restore in place'],
    ...['see a carry fail', 'wait for long', 'see a carry fail', 'remove the excluded disk'],
    ...['see a carry leave a disk', 'see a restore end'],
  ]);
  expect(violations, trace.join('\n')).toEqual([]);
  expect(events.find(({ reason }) => reason === 'DiskLeftBehind')?.note).toContain('stays behind: excluded.');
});

test.for(seeds(60, { atLeast: 2 }))('seed %i gives the same trace beside a namespace with copies', async (seed) => {
  const { trace } = await simulate(seed);
  expect((await simulate(seed, 'disks', seed % 2 === 0 ? 'unlisted' : 'served')).trace).toEqual(trace);
});
