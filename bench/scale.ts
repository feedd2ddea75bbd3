/** Measures throughput against the baseline, for one workload and for many, and the cost of idle workloads. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Operator } from '../devstack/operator.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { createBare, deleteBare, untilBareGone, untilBareSettled, updateBare } from './baseline.ts';
import {
  changeHerdImage,
  createHerd,
  HERD_PREFIX,
  type Herd,
  herdCost,
  herdEvents,
  scaleHerdToZero,
  untilHerdReady,
} from './many-workloads.ts';
import { changeOf, PATIENCE_MS } from './measurements.ts';
import { createPaced, updatePaced } from './paced-baseline.ts';
import { type Change, type Compared, measureSpeed, type Speed } from './timing.ts';
import { applyGame, barePod, changeImage, type GameOptions, removeGame, scaleToZero } from './workloads.ts';

type Log = (line: string) => void;

/** Target throughput as a fraction of the baseline: `some` for the `speed` part, `many` for `large` and `herd`. */
export const AIMS = { some: 0.5, many: 0.6 } as const;
/** Lets trailing work, such as the final status write, finish after the last workload is Ready. */
const SETTLE_DELAY_MS = 15_000;

/** Baseline durations. Deletes have no paced variant because they do not wait for the kubelet. */
export interface BareTimes {
  create: Required<BaselineDuration>;
  update: Required<BaselineDuration>;
  remove: BaselineDuration;
}

type BaselineDuration = Pick<Compared, 'bareMs' | 'pacedMs'>;

export async function measureBareTimes({ cluster }: Operator, pods: number, log: Log): Promise<BareTimes> {
  const template = barePod('bench/game:1');
  log(`paced baseline: creating ${pods} pods`);
  const pacedCreate = await createPaced(cluster, pods, template);
  await removeBaselinePods(cluster, pods);
  log(`baseline: creating ${pods} pods`);
  const create = await createBare(cluster, pods, template);
  await untilBareSettled(cluster, pods, PATIENCE_MS);
  log(`baseline: updating ${pods} pods in place`);
  const update = await updateBare(cluster, pods, 'bench/game:2');
  await untilBareSettled(cluster, pods, PATIENCE_MS);
  log(`paced baseline: updating ${pods} pods in place`);
  const pacedUpdate = await updatePaced(cluster, pods, 'bench/game:3');
  await untilBareSettled(cluster, pods, PATIENCE_MS);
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
  const tookMs = await deleteBare(cluster, pods);
  await untilBareGone(cluster, pods, PATIENCE_MS);
  return tookMs;
}

/** Measures creating one workload, updating it in place and scaling it to zero. Deletes it afterwards. */
export async function measureGame(
  operator: Operator,
  { aim, ...workload }: GameOptions & { aim: number },
  baseline: BareTimes,
  log: Log,
): Promise<Speed[]> {
  const { pods } = workload;
  const measure = (what: string, times: BaselineDuration, apply: Change['make']) =>
    measureSpeed(operator, { what, pods, aim, ...times }, changeOf(operator, workload, apply), log);
  const speeds = [
    await measure(`create ${pods} pods`, baseline.create, () => applyGame(operator, workload)),
    await measure(`update ${pods} in place`, baseline.update, () => changeImage(operator, workload, 'bench/game:2')),
    await measure(`scale ${pods} to zero`, baseline.remove, () => scaleToZero(operator, workload)),
  ];
  await removeGame(operator, workload, PATIENCE_MS);
  return speeds;
}

/** Scales baseline durations linearly to another pod count. */
const scaleDuration = ({ bareMs, pacedMs }: BaselineDuration, factor: number): BaselineDuration => ({
  bareMs: bareMs * factor,
  ...(pacedMs === undefined ? {} : { pacedMs: pacedMs * factor }),
});

export interface HerdResult {
  group: Herd;
  speeds: Speed[];
  /** History events added while all workloads were settled. */
  idle: { seconds: number; events: number };
}

/** The baseline may have been measured with another pod count; its durations are scaled to match. */
export async function measureHerd(
  operator: Operator,
  {
    group,
    idleSeconds,
    baseline,
    baselinePods,
  }: { group: Herd; idleSeconds: number; baseline: BareTimes; baselinePods: number },
  log: Log,
): Promise<HerdResult> {
  const pods = group.workloads * group.podsEach;
  const factor = pods / baselinePods;
  const measure = (what: string, times: BaselineDuration, apply: Change['make']) =>
    measureSpeed(operator, { what, pods, aim: AIMS.many, ...times }, buildGroupChange(operator, group, apply), log);
  const size = `${group.workloads} × ${group.podsEach}`;
  const create = await measure(`create ${size} pods`, scaleDuration(baseline.create, factor), () =>
    createHerd(operator, group),
  );
  const update = await measure(`update ${size} in place`, scaleDuration(baseline.update, factor), () =>
    changeHerdImage(operator, group, 'bench/game:2'),
  );
  log(`operator: ${group.workloads} settled workloads for ${idleSeconds} s`);
  const idle = await measureIdle(operator, group, idleSeconds);
  log(`idle workloads added ${idle.events} history events`);
  const remove = await measure(`scale ${size} to zero`, scaleDuration(baseline.remove, factor), () =>
    scaleHerdToZero(operator, group),
  );
  return { group, speeds: [create, update, remove], idle };
}

const buildGroupChange = (operator: Operator, group: Herd, apply: Change['make']): Change => ({
  prefix: HERD_PREFIX,
  pods: group.workloads * group.podsEach,
  make: apply,
  untilSettled: () => untilHerdReady(operator, group, PATIENCE_MS),
  cost: () => herdCost(operator, group),
});

async function measureIdle(operator: Operator, group: Herd, seconds: number): Promise<HerdResult['idle']> {
  await delay(SETTLE_DELAY_MS);
  const before = await herdEvents(operator, group);
  await delay(seconds * 1000);
  return { seconds, events: (await herdEvents(operator, group)) - before };
}
