/** Creates, rolls and deletes a group of identical workloads. Each operation leaves the cluster quiet for the next. */
import { runConcurrently } from './concurrency.ts';
import { buildContenderWorkload, type Testbed, workloadType } from './contenders.ts';
import { type CpuTime, cpuTimePerUnit, readCpuTime } from './cpu-time.ts';
import { waitUntilQuiet } from './quiet.ts';
import { benchImage, imagePatch, NAMESPACE } from './workloads.ts';

/** A cluster has one group at a time, because the pod watch counts all pods. */
export interface Group {
  prefix: string;
  workloads: number;
  podsEach: number;
}

export interface Timing {
  /** From sending the first edit until all pods are ready at the new image. */
  seconds: number;
  podsPerSecond: number;
  /** From sending the first edit until the watch delivers the first pod write. */
  firstWriteMs: number;
  /** From the first edit until the cluster is quiet, so that deferred work counts too. */
  cpuMs: CpuTime;
}

export const workloadName = ({ prefix }: Group, index: number): string => `${prefix}-${index}`;

export const timeCreate = (testbed: Testbed, group: Group): Promise<Timing> =>
  timeEdits(testbed, group, benchImage(1), (name) =>
    testbed.operator.cluster.create(workloadType(testbed), buildContenderWorkload(testbed, name, group.podsEach)),
  );

/** `timeCreate` uses version 1. */
export function timeRoll(testbed: Testbed, group: Group, version: number): Promise<Timing> {
  const image = benchImage(version);
  const patch = { kind: 'json', operations: imagePatch(image) } as const;
  return timeEdits(testbed, group, image, (name) =>
    testbed.operator.cluster.patch(workloadType(testbed), { namespace: NAMESPACE, name }, patch),
  );
}

export async function deleteGroup(testbed: Testbed, group: Group): Promise<void> {
  const { operator, podWatch } = testbed;
  await runConcurrently(group.workloads, async (index) => {
    const ref = { namespace: NAMESPACE, name: workloadName(group, index) };
    await operator.cluster.delete(workloadType(testbed), ref, { propagationPolicy: 'Background' });
  });
  await podWatch.until('the deletion of all pods', () => podWatch.counts.total === 0);
  await waitUntilQuiet(testbed);
}

async function timeEdits(
  testbed: Testbed,
  group: Group,
  image: string,
  edit: (name: string) => Promise<unknown>,
): Promise<Timing> {
  const { operator, podWatch } = testbed;
  const pods = group.workloads * group.podsEach;
  const cpuBefore = await readCpuTime(operator);
  const eventsBefore = podWatch.events;
  const startedAt = performance.now();
  const [firstWriteAt, readyAt] = await Promise.all([
    podWatch.until('the first pod write', () => podWatch.events > eventsBefore),
    podWatch.until(`${pods} ready pods at ${image}`, () => podWatch.counts.isRolledOut(pods, image)),
    runConcurrently(group.workloads, async (index) => void (await edit(workloadName(group, index)))),
  ]);
  await waitUntilQuiet(testbed);
  const seconds = (readyAt - startedAt) / 1000;
  const cpuMs = cpuTimePerUnit(cpuBefore, await readCpuTime(operator), 1);
  return { seconds, podsPerSecond: pods / seconds, firstWriteMs: firstWriteAt - startedAt, cpuMs };
}
