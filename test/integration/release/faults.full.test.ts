/**
 * A release keeps its order and completes, whatever state a fault finds it in. Each state has a Release of its own, so
 * one fault covers them all.
 */

import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { ChaosFixture, type Operator } from '../../chaos/fixture.ts';
import { commandsFor, ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import type { WriteRecord } from '../../support/faults/write-faults.ts';
import { ALL, type ReleaseState, type Run, STATES, stagesWith, waitInPause } from './faults-states.ts';
import { conditionOf, type Shard, type ShardOptions } from './shard.ts';
import { forAll, ShardNamespace } from './shard-namespace.ts';

const HOOK_AGES = { running: 0, passes: 1, fails: 2 };
/** Enough for both members of a stage, and for the retries after a write timeout. */
const HOLDS_PER_RELEASE = 20;

let fixture: ChaosFixture;
const operators: Operator[] = [];

async function addOperator(): Promise<void> {
  const env = { HOLDFAST_DEPLOYMENTS: 'opt-in', HOLDFAST_OUTAGE_AFTER_SECONDS: '10' };
  operators.push(await fixture.startOperator(ROOT, env, ['commands']));
}

async function stopOperators(count = operators.length): Promise<void> {
  for (const operator of operators.splice(0, count)) await fixture.stopOperator(operator);
}

beforeAll(async () => {
  const components = ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'] as const;
  fixture = await ChaosFixture.open(ROOT, { components });
  await commandsFor(fixture.stack.env).holdfast('install', '--deployments=opt-in');
  await addOperator();
});
afterEach(({ task }) => {
  if (task.result?.state === 'fail') for (const { controller } of operators) console.error(controller.current.tail());
});
afterAll(() => fixture?.close());

async function startRun(name: string, first: ShardOptions = {}): Promise<Run> {
  const home = await ShardNamespace.create({ stack: fixture.stack, temporal: fixture.client }, name);
  const setHook: Run['setHook'] = (result) => fixture.target.respond(`/${name}`, () => ({ value: HOOK_AGES[result] }));
  setHook('running');
  await home.addHookTemplate(`${fixture.target.origin}/${name}`);
  const shards = await home.addShards({
    a: { ring: 'one', ...first },
    b: { ring: 'one', kind: 'Deployment' },
    c: { ring: 'two', kind: 'GameStatefulSet' },
  });
  await forAll(shards, (shard) => shard.editAndWait(2));
  const [a, b, c] = shards as [Shard, Shard, Shard];
  return { home, a, b, c, setHook };
}

interface HeldCommands {
  /** Resolves once the Release has tried to create a Command. */
  whenHeld(): Promise<unknown>;
  /** Lets the held Commands reach the API server late, or loses them. */
  end(how: 'release' | 'discard'): void;
}

function holdCommands({ home }: Run): HeldCommands {
  let isHolding = true;
  const selects = ({ method, path }: WriteRecord): boolean =>
    isHolding && method === 'POST' && path.includes(`/namespaces/${home.name}/`);
  const holds = operators.flatMap(({ proxy }) =>
    Array.from({ length: HOLDS_PER_RELEASE }, () => proxy.holdWrite(selects)),
  );
  return {
    whenHeld: () => eventually(`${home.releaseId} sends a Command`, () => holds.some(({ write }) => write)),
    end(how) {
      isHolding = false;
      for (const hold of holds) hold[how]();
    },
  };
}

/** Takes one release to each state, calls `inject`, and completes them all. */
async function runThrough(
  label: string,
  heldCommands: 'release' | 'discard',
  inject: (runs: Run[]) => Promise<unknown>,
): Promise<void> {
  const prepare = async ([name, state]: [string, ReleaseState]): Promise<Run & { state: ReleaseState }> => {
    const run = await startRun(`${label}-${name}`, state.first);
    await state.prepare(run);
    return { ...run, state };
  };
  const runs = await Promise.all(Object.entries(STATES).map(prepare));
  const held = runs.filter(({ state }) => state.sendsCommands).map(holdCommands);
  await Promise.all(runs.map((run) => run.state.trigger?.(run)));
  await Promise.all(held.map((each) => each.whenHeld()));
  await inject(runs);
  for (const each of held) each.end(heldCommands);
  await Promise.all(runs.map((run) => run.state.check(run)));
  for (const { home, state } of runs) expect(await home.assertOrder(), home.name).toEqual(state.started);
  await Promise.all(
    runs.map(async (run) => {
      await run.state.proceed?.(run);
      await run.home.waitForRelease('ReleaseCompleted');
      await forAll([run.a, run.b, run.c], (shard) => shard.waitUntilDone());
    }),
  );
  for (const { home, state } of runs) expect(await home.assertOrder(), home.name).toEqual(state.updates ?? ALL);
  // Each namespace with a Release costs watches, for which the proxy needs a connection each.
  for (const { home } of runs) await home.deleteRelease();
}

test('kill -9 of the controller', () => runThrough('kill', 'discard', () => operators[0]!.controller.current.kill()));

test('a terminated release workflow', () =>
  runThrough('terminate', 'release', (runs) => Promise.all(runs.map(({ home }) => home.terminate(home.releaseId)))));

test('a Temporal outage, during which pods are replaced', () =>
  runThrough('outage', 'release', async (runs) => {
    const temporal = fixture.stack.process('temporal');
    await temporal.kill();
    try {
      const waiting = runs.map(({ c }) => c);
      await forAll(waiting, (shard) => shard.deletePod());
      expect(new Set(await forAll(waiting, (shard) => shard.waitForPods(1)))).toEqual(new Set(['1']));
    } finally {
      await temporal.start();
    }
  }));

/** Each member that waits must say why, and the same Release must be able to go on. */
async function expectAbandoned({ home, a, b, c }: Run): Promise<void> {
  await forAll([a, b, c], async (shard) => {
    await shard.waitFor('says that its Release was deleted', (object) =>
      /deleted.*holdfast skip/.test(conditionOf(object, 'Paused')?.message ?? ''),
    );
    expect(await home.waitForEvent(shard.name, 'ReleaseDeleted')).toMatchObject({ type: 'Warning' });
  });
  expect(await home.assertOrder()).toEqual(['a=2', 'b=2']);
  await home.createRelease(2, stagesWith());
  await home.waitForRelease('ReleaseCompleted');
  await forAll([a, b, c], (shard) => shard.waitUntilDone());
  expect(await home.assertOrder()).toEqual(ALL);
}

test('a deleted Release leaves no member waiting in silence, and continues when it is created again', async () => {
  const run = await startRun('deleted');
  await waitInPause(run);
  await run.home.deleteRelease();
  await expectAbandoned(run);
});

test('so does one that is deleted while no controller runs, even if its workflow is terminated', async () => {
  const runs = await Promise.all([startRun('deleted-unseen'), startRun('deleted-terminated')]);
  await Promise.all(runs.map(waitInPause));
  await stopOperators();
  for (const { home } of runs) await home.deleteRelease();
  await fixture.client.workflow.getHandle(runs[1].home.releaseId).terminate('test');
  await addOperator();
  await Promise.all(runs.map(expectAbandoned));
});

test('kill -9 of the leader of two replicas, whose Commands arrive late', async () => {
  const leads = async ({ readyUrl }: Operator): Promise<boolean> =>
    (await readMetrics(fixture.stack, readyUrl)).includes('\nholdfast_doorbell_elected 1\n');
  await eventually('the first replica leads', () => leads(operators[0]!));
  await addOperator();
  await runThrough('failover', 'release', async () => {
    await operators[0]!.controller.stop();
    await eventually('the second replica leads', () => leads(operators[1]!));
  });
});
