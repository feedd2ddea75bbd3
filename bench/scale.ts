/** Measures throughput against the baseline, for one workload and for many, and the cost of idle workloads. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Operator } from '../devstack/operator.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import {
  createBaselinePods,
  deleteBaselinePods,
  updateBaselinePods,
  waitForBaselineDeleted,
  waitForBaselineReady,
} from './baseline.ts';
import {
  changeGroupImage,
  countGroupEvents,
  createGroup,
  GROUP_PREFIX,
  readGroupHistoryCost,
  scaleGroupToZero,
  type WorkloadGroup,
  waitForGroupReady,
} from './many-workloads.ts';
import { buildWorkloadChange, SETTLE_TIMEOUT_MS } from './measurements.ts';
import { createPaced, updatePaced } from './paced-baseline.ts';
import { type Change, type Comparison, measureSpeed, type Speed } from './timing.ts';
import {
  applyWorkload,
  type BenchWorkloadOptions,
  buildBaselinePod,
  changeImage,
  removeWorkload,
  scaleToZero,
} from './workloads.ts';

type Log = (line: string) => void;

/** Target throughput as a fraction of the baseline: `some` for the `speed` part, `many` for `large` and `herd`. */
export const TARGET_RATIOS = { some: 0.5, many: 0.6 } as const;
/** Lets trailing work, such as the final status write, finish after the last workload is Ready. */
const SETTLE_DELAY_MS = 15_000;

/** Baseline durations. Deletes have no paced variant because they do not wait for the kubelet. */
export interface BaselineTimes {
  create: Required<BaselineDuration>;
  update: Required<BaselineDuration>;
  remove: BaselineDuration;
}

type BaselineDuration = Pick<Comparison, 'bareMs' | 'pacedMs'>;

export async function measureBaseline({ cluster }: Operator, pods: number, log: Log): Promise<BaselineTimes> {
  const template = buildBaselinePod('bench/game:1');
  log(`paced baseline: creating ${pods} pods`);
  const pacedCreate = await createPaced(cluster, pods, template);
  await removeBaselinePods(cluster, pods);
  log(`baseline: creating ${pods} pods`);
  const create = await createBaselinePods(cluster, pods, template);
  await waitForBaselineReady(cluster, pods, SETTLE_TIMEOUT_MS);
  log(`baseline: updating ${pods} pods in place`);
  const update = await updateBaselinePods(cluster, pods, 'bench/game:2');
  await waitForBaselineReady(cluster, pods, SETTLE_TIMEOUT_MS);
  log(`paced baseline: updating ${pods} pods in place`);
  const pacedUpdate = await updatePaced(cluster, pods, 'bench/game:3');
  await waitForBaselineReady(cluster, pods, SETTLE_TIMEOUT_MS);
  log(`baseline: deleting ${pods} pods`);
  const remove = await removeBaselinePods(cluster, pods);
  return {
    create: { bareMs: create, pacedMs: pacedCreate },
    update: { bareMs: update, pacedMs: pacedUpdate },
    remove: { bareMs: remove },
  };
}

/** Waits until the pods are gone, but returns only the milliseconds spent on the delete requests. */
async function removeBaselinePods(cluster: KubernetesClient, pods: number): Promise<number> {
  const tookMs = await deleteBaselinePods(cluster, pods);
  await waitForBaselineDeleted(cluster, pods, SETTLE_TIMEOUT_MS);
  return tookMs;
}

/** Measures creating one workload, updating it in place and scaling it to zero. Deletes it afterwards. */
export async function measureWorkload(
  operator: Operator,
  { aim, ...workload }: BenchWorkloadOptions & { aim: number },
  baseline: BaselineTimes,
  log: Log,
): Promise<Speed[]> {
  const { pods } = workload;
  const measure = (what: string, times: BaselineDuration, apply: Change['apply']) =>
    measureSpeed(operator, { what, pods, aim, ...times }, buildWorkloadChange(operator, workload, apply), log);
  const speeds = [
    await measure(`create ${pods} pods`, baseline.create, () => applyWorkload(operator, workload)),
    await measure(`update ${pods} in place`, baseline.update, () => changeImage(operator, workload, 'bench/game:2')),
    await measure(`scale ${pods} to zero`, baseline.remove, () => scaleToZero(operator, workload)),
  ];
  await removeWorkload(operator, workload, SETTLE_TIMEOUT_MS);
  return speeds;
}

/** Scales baseline durations linearly to another pod count. */
const scaleDuration = ({ bareMs, pacedMs }: BaselineDuration, factor: number): BaselineDuration => ({
  bareMs: bareMs * factor,
  ...(pacedMs === undefined ? {} : { pacedMs: pacedMs * factor }),
});

export interface GroupResult {
  group: WorkloadGroup;
  speeds: Speed[];
  /** History events added while all workloads were settled. */
  idle: { seconds: number; events: number };
}

/** The baseline may have been measured with another pod count; its durations are scaled to match. */
export async function measureGroup(
  operator: Operator,
  {
    group,
    idleSeconds,
    baseline,
    baselinePods,
  }: { group: WorkloadGroup; idleSeconds: number; baseline: BaselineTimes; baselinePods: number },
  log: Log,
): Promise<GroupResult> {
  const pods = group.workloads * group.podsEach;
  const factor = pods / baselinePods;
  const measure = (what: string, times: BaselineDuration, apply: Change['apply']) =>
    measureSpeed(
      operator,
      { what, pods, aim: TARGET_RATIOS.many, ...times },
      buildGroupChange(operator, group, apply),
      log,
    );
  const size = `${group.workloads} × ${group.podsEach}`;
  const create = await measure(`create ${size} pods`, scaleDuration(baseline.create, factor), () =>
    createGroup(operator, group),
  );
  const update = await measure(`update ${size} in place`, scaleDuration(baseline.update, factor), () =>
    changeGroupImage(operator, group, 'bench/game:2'),
  );
  log(`operator: ${group.workloads} settled workloads for ${idleSeconds} s`);
  const idle = await measureIdle(operator, group, idleSeconds);
  log(`idle workloads added ${idle.events} history events`);
  const remove = await measure(`scale ${size} to zero`, scaleDuration(baseline.remove, factor), () =>
    scaleGroupToZero(operator, group),
  );
  return { group, speeds: [create, update, remove], idle };
}

const buildGroupChange = (operator: Operator, group: WorkloadGroup, apply: Change['apply']): Change => ({
  prefix: GROUP_PREFIX,
  pods: group.workloads * group.podsEach,
  apply,
  untilSettled: () => waitForGroupReady(operator, group, SETTLE_TIMEOUT_MS),
  cost: () => readGroupHistoryCost(operator, group),
});

async function measureIdle(operator: Operator, group: WorkloadGroup, seconds: number): Promise<GroupResult['idle']> {
  await delay(SETTLE_DELAY_MS);
  const before = await countGroupEvents(operator, group);
  await delay(seconds * 1000);
  return { seconds, events: (await countGroupEvents(operator, group)) - before };
}
