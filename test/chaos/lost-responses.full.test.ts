/** Lost responses and writes that arrive a minute late must not cause repeated or skipped work. */
import { expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { WriteRecord, WriteSelector } from '../support/faults/write-faults.ts';
import { assertRestartedOnce, resumeWhenPaused, runCanary } from './canary.ts';
import { dropResponses } from './drop-responses.ts';
import { belongsTo, setUpChaos } from './fixture.ts';
import { seededChance } from './seeded.ts';
import type { ChaosWorkload } from './workload.ts';

const WRITE_DELAY_MS = 60_000;

const chaos = setUpChaos();

test.each([
  { what: 'every write response is lost', hasHooks: false, isDropped: () => true },
  { what: 'every write response is lost, with lifecycle hooks', hasHooks: true, isDropped: () => true },
  { what: 'a third of the responses are lost', hasHooks: false, isDropped: seededChance('a third', 1 / 3) },
  {
    what: 'half of the responses are lost, with lifecycle hooks',
    hasHooks: true,
    isDropped: seededChance('a half', 1 / 2),
  },
])('completes a canary when $what', async ({ hasHooks, isDropped }) => {
  const workload = chaos.fixture.defineWorkload({ hasPreDeleteHook: hasHooks }, 'unanswered');
  dropResponses(chaos.operator, workload, isDropped);
  await workload.create();
  await runCanary(workload);
  const writes = chaos.operator.proxy.writes.filter((write) => belongsTo(write, workload));
  expect(writes.filter(({ outcome }) => outcome === 'dropped').length).toBeGreaterThan(5);
  expect((await chaos.fixture.assertInvariants()).disruptions).toBeGreaterThanOrEqual(5);
});

const isPatch = (path: RegExp) => (write: WriteRecord) => write.method === 'PATCH' && path.test(write.path);
const POD = /\/pods\/[^/]+$/;
const POD_STATUS = /\/pods\/[^/]+\/status$/;

/** Matches the readiness-gate-on patch: a pod status patch that follows the pod's image patch. */
function matchReadinessGateOn(workload: ChaosWorkload): (write: WriteRecord) => boolean {
  const patched = new Set<string>();
  return (write) => {
    if (belongsTo(write, workload) && isPatch(POD)(write)) patched.add(`${write.path}/status`);
    return isPatch(POD_STATUS)(write) && patched.has(write.path);
  };
}

interface LateWriteCase {
  what: string;
  /** Selects the write to delay, from the writes that follow the start of `act`. */
  selectorFor: (workload: ChaosWorkload) => WriteSelector;
  /** Changes the workload, which causes the delayed write. */
  act: (workload: ChaosWorkload) => Promise<unknown>;
  verify: (workload: ChaosWorkload) => Promise<unknown>;
}

const canary = {
  act: async (workload: ChaosWorkload) => {
    await workload.setImage(2);
    await resumeWhenPaused(workload);
  },
  verify: async (workload: ChaosWorkload) => {
    expect((await workload.result()).outcome).toBe('Completed');
    await assertRestartedOnce(workload);
  },
};

const LATE_WRITES: readonly LateWriteCase[] = [
  { what: 'the readiness-gate-off patch', selectorFor: () => isPatch(POD_STATUS), ...canary },
  { what: 'the image patch', selectorFor: () => isPatch(POD), ...canary },
  { what: 'the readiness-gate-on patch', selectorFor: matchReadinessGateOn, ...canary },
  {
    what: 'a delete',
    selectorFor: () => (write) => write.method === 'DELETE',
    act: (workload) => workload.scale(3),
    verify: (workload) => workload.waitUntilSettled(1),
  },
];

test('tolerates a create, a delete and each in-place update patch arriving 60 s late', async () => {
  const creating = chaos.fixture.defineWorkload({}, 'late-create');
  const isPost = (write: WriteRecord) =>
    write.method === 'POST' && write.resource === 'pods' && belongsTo(write, creating);
  const created = chaos.operator.proxy.holdWrite(isPost, { releaseAfterMs: WRITE_DELAY_MS });
  await creating.create();
  await Promise.all([
    ...LATE_WRITES.map(runLateWrite),
    waitForResponse('a create', () => created.write).then(() => creating.waitUntilSettled(1)),
  ]);
  expect((await chaos.fixture.assertInvariants()).disruptions).toBeGreaterThanOrEqual(15);
});

async function runLateWrite({ what, selectorFor, act, verify }: LateWriteCase): Promise<void> {
  const workload = await chaos.fixture.startWorkload({}, 'late');
  const selector = selectorFor(workload) as (write: WriteRecord) => boolean;
  const held = chaos.operator.proxy.holdWrite((write) => selector(write) && belongsTo(write, workload), {
    releaseAfterMs: WRITE_DELAY_MS,
  });
  await act(workload);
  await waitForResponse(what, () => held.write);
  await verify(workload);
  console.log(`${what} arrived 60 s late and got status ${held.write?.status}`);
}

const waitForResponse = (what: string, write: () => WriteRecord | undefined) =>
  eventually(`${what} gets a response`, () => write()?.status !== undefined);
