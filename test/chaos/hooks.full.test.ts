/**
 * Updates pods whose lifecycle hooks fail, then error, then succeed, while the controller is killed repeatedly and the
 * hook server restarts. One workload recreates its pods and the other updates them in place.
 * `HOLDFAST_CHAOS=full` uses 200 and 40 pods, and 20 kills.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HOOK_RUN_TYPE_LABEL, POD_UID_LABEL } from '../../core/well-known-keys.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { type CommittedWrite, orderWrites, readAuditLog } from '../support/audit/audit-log.ts';
import { eventually } from '../support/eventually.ts';
import { belongsTo, setUpChaos } from './fixture.ts';
import { FlakyHookServer } from './flaky-hook-server.ts';
import { seededChance } from './seeded.ts';
import { type ChaosWorkload, restartsOf } from './workload.ts';

const [REPLICAS, IN_PLACE, KILLS] = process.env.HOLDFAST_CHAOS === 'full' ? [200, 40, 20] : [30, 10, 5];
/** The average number of writes between two kills. */
const WRITES_PER_KILL = ((REPLICAS + IN_PLACE) * 6) / KILLS;
/** The hook server is down during every fourth controller restart. */
const KILLS_PER_OUTAGE = 4;

const chaos = setUpChaos();
let hookServer: FlakyHookServer;
beforeAll(async () => {
  hookServer = await FlakyHookServer.open();
});
afterAll(() => hookServer?.stop());

/** A metric that polls until it succeeds, regardless of failures and errors. */
const buildMetric = (hookName: string) => ({
  ...{ count: 0, interval: '1s', successfulLimit: 1, successCondition: 'asInt(result) < 30' },
  provider: { web: { url: hookServer.urlOf(hookName), jsonPath: '{$.age}' } },
});

/** A GameDeployment that recreates 10% of its pods at a time, with a pre-delete hook. */
const startRecreating = (): Promise<ChaosWorkload> => {
  const strategy = { type: 'RollingUpdate' as const, maxUnavailable: '10%', canary: { steps: [] } };
  return chaos.fixture.startWorkload(
    { replicas: REPLICAS, hasPreDeleteHook: true, strategy, metric: buildMetric('delete') },
    'stubborn',
  );
};

/** A GameStatefulSet that updates 20% of its pods at a time in place, with pre-update and post-update hooks. */
const startInPlace = (): Promise<ChaosWorkload> => {
  const strategy = { maxUnavailable: '20%', canary: { steps: [] }, inPlaceUpdateStrategy: { gracePeriodSeconds: 0 } };
  const inPlaceHooks = { before: buildMetric('before'), after: buildMetric('after') };
  const statefulSet = { kind: 'GameStatefulSet', podManagementPolicy: 'Parallel' } as const;
  return chaos.fixture.startWorkload({ ...statefulSet, replicas: IN_PLACE, strategy, inPlaceHooks }, 'stubborn-set');
};

/** Kills the controller after randomly chosen commits. Some kills also stop the hook server. */
function killAtRandom(workloads: readonly ChaosWorkload[]): { kills: number; outages: number } {
  const isChosen = seededChance(workloads[0]!.namespace, 1 / WRITES_PER_KILL);
  const { operator } = chaos;
  const count = { kills: 0, outages: 0 };
  const arm = () =>
    operator.proxy.afterCommit(
      (write) => workloads.some((workload) => belongsTo(write, workload)) && isChosen(),
      async () => {
        count.kills += 1;
        const isOutage = count.kills % KILLS_PER_OUTAGE === 1;
        if (isOutage) {
          count.outages += 1;
          await hookServer.stop();
        }
        if (count.kills < KILLS) arm();
        await operator.controller.current.kill();
        if (isOutage) await restartHookServer();
      },
    );
  arm();
  return count;
}

/** Waits for the new controller first, so that it starts while the hook server is down. */
async function restartHookServer(): Promise<void> {
  const isReady = async () => (await fetch(chaos.operator.readyUrl)).ok || Promise.reject(new Error('not ready'));
  await eventually('the next controller is ready', isReady);
  await hookServer.start();
}

const writesOf = async ({ namespace }: ChaosWorkload): Promise<CommittedWrite[]> =>
  orderWrites(await readAuditLog(chaos.fixture.stack.auditLogPath)).filter(({ key }) =>
    key.startsWith(`${namespace}/`),
  );

function isRunOf({ resource, event }: CommittedWrite, pod: Pod, type: string): boolean {
  const labels = (event.responseObject as unknown as HookRun | undefined)?.metadata?.labels;
  const isOfPod = labels?.[POD_UID_LABEL] === pod.metadata.uid && labels?.[HOOK_RUN_TYPE_LABEL] === type;
  return resource.startsWith('hookruns') && isOfPod;
}

/** Returns the HookRuns created for the pod, and the time at which the first success became readable. */
function getHookHistory(
  writes: readonly CommittedWrite[],
  pod: Pod,
  type: string,
): { runs: string[]; passedAtMs: number } {
  const own = writes.filter((write) => isRunOf(write, pod, type));
  const created = own.filter(({ event, resource }) => resource === 'hookruns' && event.verb === 'create');
  const passed = own.find(({ event }) => (event.responseObject?.status as HookRun['status'])?.phase === 'Successful');
  return { runs: created.map(({ key }) => key), passedAtMs: passed?.respondedMs ?? Number.NaN };
}

/** Asserts that each pod's hook was called until it passed, and never after that. */
function assertPolledUntilSuccess(
  writes: readonly CommittedWrite[],
  pods: readonly Pod[],
  hookName: string,
  type: string,
): void {
  for (const pod of pods) {
    const { name } = pod.metadata;
    const { runs, passedAtMs } = getHookHistory(writes, pod, type);
    const requests = hookServer.getRequests(hookName, name);
    const late = requests.filter(({ atMs }) => atMs > passedAtMs);
    expect({ name, question: hookName, runs, late }).toEqual({
      name,
      question: hookName,
      runs: [...new Set(runs)],
      late: [],
    });
    expect(requests.map(({ result }) => result).slice(0, 3)).toEqual(['fail', 'error', 'pass']);
  }
}

test(`recreates ${REPLICAS} pods and updates ${IN_PLACE} in place despite flaky hooks and controller kills`, async () => {
  const [recreating, inPlace] = await Promise.all([startRecreating(), startInPlace()]);
  const [before, kept] = [await recreating.pods(), await inPlace.pods()];
  const count = killAtRandom([recreating, inPlace]);
  await Promise.all([recreating.setImage(2), inPlace.setImage(2)]);
  for (const workload of [recreating, inPlace]) expect((await workload.result()).outcome).toBe('Completed');
  const old = new Set(before.map(({ metadata }) => metadata.uid));
  expect((await recreating.waitUntilSettled(2)).filter(({ metadata }) => old.has(metadata.uid))).toEqual([]);
  expect(restartsOf(await inPlace.waitUntilSettled(2))).toEqual(kept.map(() => 1));
  expect(count.kills).toBe(KILLS);
  expect(count.outages).toBeGreaterThan(0);
  // No pod was deleted or updated before its hook succeeded for that attempt. No hook ran too early or twice.
  const checked = await chaos.fixture.assertInvariants();
  expect(checked.disruptions).toBeGreaterThanOrEqual(REPLICAS + IN_PLACE);
  expect(checked.hookRuns).toBeGreaterThanOrEqual(REPLICAS + 2 * IN_PLACE);
  await chaos.fixture.exportHistory(recreating.workloadId, 'workload-hooks-killed');
  assertPolledUntilSuccess(await writesOf(recreating), before, 'delete', 'pre-delete-step');
  assertPolledUntilSuccess(await writesOf(inPlace), kept, 'before', 'pre-inplace-step');
  assertPolledUntilSuccess(await writesOf(inPlace), kept, 'after', 'post-inplace-step');
});
