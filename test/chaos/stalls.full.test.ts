/** Stalls without a crash: a watch that delivers no events, and a frozen controller that resumes with stale state. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { WriteRecord } from '../support/faults/write-faults.ts';
import { assertRestartedOnce, runCanary } from './canary.ts';
import { belongsTo, ChaosFixture, type Operator } from './fixture.ts';
import type { ChaosWorkload } from './workload.ts';

const STALL_MS = 20_000;
/** Twelve pods, two at a time and without pauses, so waves run back to back. */
const WAVES = { replicas: 12, strategy: { maxUnavailable: 2, canary: { steps: [] } } };

let fixture: ChaosFixture;
let operator: Operator;

beforeAll(async () => {
  fixture = await ChaosFixture.open();
});
afterAll(() => fixture.close());

beforeEach(async () => {
  operator = await fixture.startOperator();
});
afterEach(() => fixture.stopOperator(operator));

const isPodStatusPatch = (write: WriteRecord) => write.method === 'PATCH' && write.resource === 'pods/status';

/** Waits a fixed time, because no event marks the end of a stall. */
function waitForStall(ms: number): Promise<unknown> {
  const endsAt = performance.now() + ms;
  return eventually('the stall is over', () => performance.now() >= endsAt);
}

const podsTouched = (writes: readonly WriteRecord[], workload: ChaosWorkload): Set<string | undefined> =>
  new Set(
    writes.filter((write) => belongsTo(write, workload) && write.resource.startsWith('pods')).map(({ name }) => name),
  );

async function assertUpdated(workload: ChaosWorkload): Promise<void> {
  expect((await workload.result()).outcome).toBe('Completed');
  await assertRestartedOnce(workload);
  expect((await fixture.assertInvariants()).disruptions).toBeGreaterThan(0);
}

test.each(['withhold', 'cut'] as const)(
  'completes an update when the pod watch stalls during a wave: %s',
  async (mode) => {
    const workload = await fixture.startWorkload(WAVES, mode);
    const { proxy } = operator;
    const stopped = Promise.withResolvers<void>();
    proxy.reset();
    proxy
      .holdWrite((write) => {
        if (!belongsTo(write, workload) || !isPodStatusPatch(write)) return false;
        proxy.stopWatch('pods', mode);
        stopped.resolve();
        return true;
      })
      .release();
    await workload.setImage(2);
    await stopped.promise;
    await waitForStall(STALL_MS);
    // With its watch cut, the controller may finish the moves in progress but must not start others.
    const touched = podsTouched(proxy.writes, workload);
    expect(touched.size).toBeLessThanOrEqual(mode === 'cut' ? 2 : workload.replicas);
    proxy.resumeWatch('pods');
    await assertUpdated(workload);
  },
);

test.each(['its write is committed', 'its write is in flight'])(
  'completes an update when one of two controllers freezes for 20 s while %s',
  async (when) => {
    const other = await fixture.startOperator();
    const workload = await fixture.startWorkload(WAVES, 'frozen');
    const frozen = Promise.withResolvers<{ operator: Operator; wake: () => void }>();
    let hasFrozen = false;
    const isFirst = (write: WriteRecord) => !hasFrozen && belongsTo(write, workload) && isPodStatusPatch(write);
    for (const each of [operator, other]) {
      const freeze = () => {
        hasFrozen = true;
        each.controller.current.freeze();
      };
      if (when.endsWith('committed')) {
        each.proxy.afterCommit(isFirst, () => {
          freeze();
          frozen.resolve({ operator: each, wake: () => undefined });
        });
        continue;
      }
      const held = each.proxy.holdWrite((write) => {
        if (!isFirst(write)) return false;
        freeze();
        frozen.resolve({ operator: each, wake: () => held.release() });
        return true;
      });
    }
    await workload.setImage(2);
    const zombie = await frozen.promise;
    await waitForStall(STALL_MS);
    zombie.wake();
    zombie.operator.controller.current.thaw();
    await assertUpdated(workload);
    await fixture.stopOperator(other);
  },
);

test('a controller frozen at a canary pause repeats nothing when it resumes after the rollout', async () => {
  const other = await fixture.startOperator();
  const workload = await fixture.startWorkload({}, 'frozen');
  const canary = runCanary(workload);
  await workload.waitForPause(1);
  operator.controller.current.freeze();
  await canary;
  operator.controller.current.thaw();
  await eventually('the controller is ready again', async () => (await fetch(operator.readyUrl)).ok);
  await assertRestartedOnce(workload);
  await fixture.assertInvariants();
  await fixture.stopOperator(other);
});
