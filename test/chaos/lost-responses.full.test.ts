/** Lost responses and writes that arrive a minute late must not cause repeated or skipped work. */
import { expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { WriteRecord, WriteSelector } from '../support/faults/write-faults.ts';
import { assertRestartedOnce, resumeWhenPaused, walkCanary } from './canary.ts';
import { dropAnswers } from './drop-responses.ts';
import { isOf, staffScene } from './fixture.ts';
import { seeded } from './seeded.ts';
import type { Game } from './workload.ts';

const WRITE_DELAY_MS = 60_000;

const chaos = staffScene();

test.each([
  { what: 'every write response is lost', hasHooks: false, isDropped: () => true },
  { what: 'every write response is lost, with lifecycle hooks', hasHooks: true, isDropped: () => true },
  { what: 'a third of the responses are lost', hasHooks: false, isDropped: seeded('a third', 1 / 3) },
  { what: 'half of the responses are lost, with lifecycle hooks', hasHooks: true, isDropped: seeded('a half', 1 / 2) },
])(
  'completes a canary when $what',
  async ({ hasHooks, isDropped }) => {
    const workload = chaos.scene.game({ gated: hasHooks }, 'unanswered');
    dropAnswers(chaos.operator, workload, isDropped);
    await workload.create();
    await walkCanary(workload);
    const writes = chaos.operator.proxy.writes.filter((write) => isOf(write, workload));
    expect(writes.filter(({ outcome }) => outcome === 'dropped').length).toBeGreaterThan(5);
    expect((await chaos.scene.assertKept()).disruptions).toBeGreaterThanOrEqual(5);
  },
  600_000,
);

const isPatch = (path: RegExp) => (write: WriteRecord) => write.method === 'PATCH' && path.test(write.path);
const POD = /\/pods\/[^/]+$/;
const POD_STATUS = /\/pods\/[^/]+\/status$/;

/** Matches the readiness-gate-on patch: a pod status patch that follows the pod's image patch. */
function matchReadinessGateOn(workload: Game): (write: WriteRecord) => boolean {
  const patched = new Set<string>();
  return (write) => {
    if (isOf(write, workload) && isPatch(POD)(write)) patched.add(`${write.path}/status`);
    return isPatch(POD_STATUS)(write) && patched.has(write.path);
  };
}

interface LateWriteCase {
  what: string;
  /** Selects the write to delay, from the writes that follow the start of `act`. */
  selectorFor: (workload: Game) => WriteSelector;
  /** Changes the workload, which causes the delayed write. */
  act: (workload: Game) => Promise<unknown>;
  verify: (workload: Game) => Promise<unknown>;
}

const canary = {
  act: async (workload: Game) => {
    await workload.setImage(2);
    await resumeWhenPaused(workload);
  },
  verify: async (workload: Game) => {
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
    verify: (workload) => workload.isUp(1),
  },
];

test('tolerates a create, a delete and each in-place update patch arriving 60 s late', async () => {
  const creating = chaos.scene.game({}, 'late-create');
  const isPost = (write: WriteRecord) => write.method === 'POST' && write.resource === 'pods' && isOf(write, creating);
  const created = chaos.operator.proxy.holdWrite(isPost, { releaseAfterMs: WRITE_DELAY_MS });
  await creating.create();
  await Promise.all([
    ...LATE_WRITES.map(runLateWrite),
    waitForResponse('a create', () => created.write).then(() => creating.isUp(1)),
  ]);
  expect((await chaos.scene.assertKept()).disruptions).toBeGreaterThanOrEqual(15);
}, 600_000);

async function runLateWrite({ what, selectorFor, act, verify }: LateWriteCase): Promise<void> {
  const workload = await chaos.scene.startGame({}, 'late');
  const selector = selectorFor(workload) as (write: WriteRecord) => boolean;
  const held = chaos.operator.proxy.holdWrite((write) => selector(write) && isOf(write, workload), {
    releaseAfterMs: WRITE_DELAY_MS,
  });
  await act(workload);
  await waitForResponse(what, () => held.write);
  await verify(workload);
  console.log(`${what} arrived 60 s late and got status ${held.write?.status}`);
}

const waitForResponse = (what: string, write: () => WriteRecord | undefined) =>
  eventually(`${what} gets a response`, () => write()?.status !== undefined, {
    ...{ timeoutMs: 150_000, intervalMs: 500 },
  });
