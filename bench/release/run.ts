/** Drives the benchmark's Release, and measures the time, CPU time and history events of each of its steps. */
import type { ReleaseReason } from '../../core/release/reasons.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import type { Release } from '../../crds/release/release.ts';
import { StopWaitingError, waitFor } from '../../devstack/wait.ts';
import { releases } from '../../kubernetes/resource-types.ts';
import { releaseId } from '../../workflows/ids.ts';
import { SETTLE_TIMEOUT_MS } from '../cluster.ts';
import type { Testbed } from '../contenders.ts';
import { type CpuTime, cpuTimePerUnit, readCpuTime } from '../cpu-time.ts';
import { countChainEvents } from '../history.ts';
import { waitUntilQuiet } from '../quiet.ts';
import { type BenchStages, buildRelease, patchMembers, RELEASE_REF, scalePatch } from './objects.ts';

export interface Cost {
  seconds: number;
  /** These two count until the cluster is quiet, so that deferred work counts too. */
  cpuMs: CpuTime;
  events: number;
}

export interface WaitCost {
  seconds: number;
  /** How often a member was scaled out or in. */
  scalings: number;
  events: number;
}

interface WaitOptions {
  /** The members to scale. */
  members: readonly string[];
  podsEach: number;
  seconds: number;
  openRollouts: number;
}

/** The longest step updates all but a few members. */
const STEP_TIMEOUT_MS = 3 * SETTLE_TIMEOUT_MS;

export function sumCosts(costs: readonly Cost[]): Cost {
  const sum = (read: (cost: Cost) => number): number => costs.reduce((total, cost) => total + read(cost), 0);
  const processes = Object.keys(costs[0]?.cpuMs ?? {});
  return {
    seconds: sum(({ seconds }) => seconds),
    cpuMs: Object.fromEntries(processes.map((name) => [name, sum(({ cpuMs }) => cpuMs[name] ?? 0)])),
    events: sum(({ events }) => events),
  };
}

/** That of the controller. */
export const cpuMsPerMember = ({ cpuMs, members }: { cpuMs: CpuTime; members: number }): number =>
  (cpuMs.operator ?? 0) / members;

export class ReleaseRun {
  readonly #testbed: Testbed;
  #release: Release | undefined;
  /** The generation of the last `apply`. An older status does not count. */
  #generation: number | undefined;

  constructor(testbed: Testbed) {
    this.#testbed = testbed;
  }

  observe(release: Release): void {
    this.#release = release;
  }

  /** Creates the Release with the version that its members already have. */
  async start(stages: BenchStages, version: number, windowAtMs: number): Promise<void> {
    await this.apply(stages, version, windowAtMs);
    await this.untilReason('ReleaseCompleted');
    await waitUntilQuiet(this.#testbed);
  }

  async apply(stages: BenchStages, version: number, windowAtMs: number): Promise<void> {
    const patch = { kind: 'apply', body: buildRelease(stages, version, windowAtMs), force: true } as const;
    this.#generation = (await this.#testbed.operator.cluster.patch(releases, RELEASE_REF, patch)).metadata.generation;
  }

  async resume(): Promise<void> {
    const handle = this.#testbed.operator.temporal.workflow.getHandle(releaseId(RELEASE_REF));
    await handle.executeUpdate('resume', { args: [{ by: 'bench' }] });
  }

  untilReason(reason: ReleaseReason): Promise<void> {
    return this.until(reason, () => this.#readyCondition()?.reason === reason);
  }

  /** @throws Error if the release halts before. */
  async until(what: string, isDone: () => boolean): Promise<void> {
    const check = async (): Promise<boolean> => {
      if (isDone()) return true;
      const { reason, message } = this.#readyCondition() ?? {};
      const phase = this.#release?.status?.phase;
      throw new (phase === 'Halted' || phase === 'Aborted' ? StopWaitingError : Error)(`${reason}: ${message}`);
    };
    await waitFor(check, { what, timeoutMs: STEP_TIMEOUT_MS, intervalMs: 50 });
  }

  /** `openRollouts` is the number of members that still wait after the step. */
  async measure(openRollouts: number, step: () => Promise<void>): Promise<Cost> {
    const { operator } = this.#testbed;
    const eventsBefore = await this.#countEvents();
    const cpuBefore = await readCpuTime(operator);
    const startedAt = performance.now();
    await step();
    const seconds = (performance.now() - startedAt) / 1000;
    await waitUntilQuiet(this.#testbed, openRollouts);
    const cpuMs = cpuTimePerUnit(cpuBefore, await readCpuTime(operator), 1);
    return { seconds, cpuMs, events: (await this.#countEvents()) - eventsBefore };
  }

  /** Scales the members out by one pod and back, again and again, while the release waits. */
  async measureWait({ members, podsEach, seconds, openRollouts }: WaitOptions): Promise<WaitCost> {
    const { podWatch } = this.#testbed;
    const pods = podWatch.counts.total;
    let scalings = 0;
    const cost = await this.measure(openRollouts, async () => {
      const endAt = performance.now() + seconds * 1000;
      while (performance.now() < endAt) {
        for (const added of [1, 0]) {
          await patchMembers(this.#testbed, members, scalePatch(podsEach + added));
          const wanted = pods + added * members.length;
          await podWatch.until(`${wanted} ready pods`, () => podWatch.counts.areAllReady(wanted));
          scalings += members.length;
        }
      }
    });
    return { seconds: cost.seconds, scalings, events: cost.events };
  }

  #countEvents(): Promise<number> {
    return countChainEvents(this.#testbed.operator.temporal, releaseId(RELEASE_REF));
  }

  #readyCondition(): Condition | undefined {
    const status = this.#release?.status;
    if (status?.observedGeneration !== this.#generation) return undefined;
    return status?.conditions?.find(({ type }) => type === 'Ready');
  }
}
