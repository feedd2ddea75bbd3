/** Runs the agent's prober and power state machine against a guest, in steps of one second. */

import { backoffMs } from '../../../apps/agent-common/failure.ts';
import { carryMedium, judgeReads } from '../../../apps/vm-agent/cdrom/boot-medium.ts';
import { findGuestFault } from '../../../apps/vm-agent/health/faults.ts';
import { decide } from '../../../apps/vm-agent/power/decide.ts';
import {
  type Action,
  INITIAL_STATE,
  type PowerObservation,
  type PowerState,
  type QemuObservation,
} from '../../../apps/vm-agent/power/types.ts';
import { hasExcuse, MAX_STEP_MS } from '../../../apps/vm-agent/probe/liveness.ts';
import { LivenessProber } from '../../../apps/vm-agent/probe/liveness-prober.ts';
import { DISK_NO_LONGER_BOOTS, PROBE_FAILED_BESIDE_CD, REBOOT_LOOP } from '../../../core/compute-node/guest-faults.ts';
import type { PowerRequest } from '../../../core/compute-node/protocol.ts';
import type { LivenessProbe } from '../../../crds/compute/liveness-probe.ts';
import { Random } from '../random.ts';
import { Guest } from './guest.ts';

/** Each lasts for a while, and any of them can overlap. In `stall`, the agent and the guest both get no CPU time. */
const EPISODES = ['move', 'backup', 'fullStorage', 'silentQemu', 'stall', 'agentDown', 'noSockets'] as const;
type Episode = (typeof EPISODES)[number];

const HOLDING_BACK: readonly Episode[] = ['backup', 'fullStorage', 'silentQemu', 'stall'];
const GRACE_SECONDS = 60;

export class World {
  readonly violations: string[] = [];
  /** What has happened, for the test to check that the seeds reach it. */
  readonly reached = new Set<string>();
  readonly #random: Random;
  readonly #probe: LivenessProbe;
  readonly #onCrash: 'Stop' | 'Restart';
  readonly #endOf = new Map<Episode, number>();
  #now = 0;
  #request: PowerRequest = { state: 'Running', sequence: 1, mode: 'Soft', gracePeriodSeconds: GRACE_SECONDS };
  #power: PowerState = INITIAL_STATE;
  #prober = this.#startProber();
  #pending: { atSeconds: number; resolve: () => void }[] = [];
  #qemu?: QemuObservation;
  #guest?: Guest;
  /** The move has got past its wait for a restart. */
  #isCopying = false;
  /** Each boot hangs, as with a damaged disk. */
  #isBroken = false;
  /** The firmware passes over the disk, and starts the CD. */
  #isDiskBlank = false;
  /** The user has asked for the CD, and no guest has started since. */
  #isCdDue = false;
  /** A system has run from the disk for long enough, and nobody has asked for the CD since. */
  #isDiskExpected = false;
  #wasCdAskedFor = false;
  #restartsInRow = 0;
  #earliestBootMs = 0;

  constructor(seed: number) {
    const random = new Random(seed);
    this.#random = random;
    this.#onCrash = random.chance(0.5) ? 'Stop' : 'Restart';
    this.#probe = {
      tcpSocket: { port: 22 },
      periodSeconds: 1 + random.below(20),
      timeoutSeconds: 1 + random.below(10),
      failureThreshold: 1 + random.below(6),
      startupSeconds: random.pick([30, 60, 200, 700])!,
    };
  }

  /** Draws faults for `seconds`, and then checks that a guest that is left alone ends up working. */
  async run(seconds: number): Promise<void> {
    while (this.#now < seconds) {
      this.#draw();
      await this.#tick();
    }
    this.#isBroken = false;
    this.#isDiskBlank = false;
    while (this.#endOf.has('move')) await this.#tick();
    if (this.#isCdDue || this.#guest?.isFromCd) this.#restart(false);
    else if (this.#request.state === 'Stopped') this.#ask('Running');
    const { startupSeconds, failureThreshold, periodSeconds, timeoutSeconds } = this.#probe;
    const detection = startupSeconds + 30 + (failureThreshold + 1) * (periodSeconds + timeoutSeconds);
    const end = Math.max(this.#now, ...this.#endOf.values()) + detection + GRACE_SECONDS + 300 + startupSeconds + 120;
    while (this.#now < end) await this.#tick();
    if (!this.#guest?.answers(false)) this.#violate('the guest does not work in the end');
    if (this.#power.hasFailedProbe) this.#violate('a guest that works is still reported as failing');
  }

  #draw(): void {
    const random = this.#random;
    for (const episode of EPISODES) {
      if (this.#endOf.has(episode) || !random.chance(0.001)) continue;
      this.#endOf.set(episode, this.#now + (episode === 'stall' ? MAX_STEP_MS / 1000 : 0) + 1 + random.below(300));
      if (this.#power.boot?.shutdown?.isForProbe) this.reached.add(`${episode} during a restart`);
    }
    if (this.#guest && random.chance(0.002)) this.#guest.hang ??= random.pick(['application', 'kernel'] as const);
    if (random.chance(0.0005)) this.#isBroken = !this.#isBroken;
    // The controller changes no request during a move.
    const isStopped = this.#request.state === 'Stopped';
    if (!this.#endOf.has('move') && random.chance(isStopped ? 0.01 : 0.0003))
      this.#ask(isStopped ? 'Running' : 'Stopped');
    if (random.chance(this.#isDiskBlank ? 0.002 : 0.0002)) this.#isDiskBlank = !this.#isDiskBlank;
    if (this.#isHeldBack() || this.#endOf.has('move')) return;
    const isLaunching = this.#qemu?.state === 'prelaunch';
    if (random.chance(isLaunching ? 0.1 : 0.0003)) this.#restart(random.chance(0.7));
    if (this.#guest?.isFromCd && !this.#guest.isShuttingDown && random.chance(0.002)) this.#exit('GuestReboot');
  }

  /** The controller keeps a restart in the request until it has a result. This one is slower, and never takes it out. */
  #restart(cd: boolean): void {
    this.#ask('Running');
    const { sequence } = this.#request;
    this.#request.restart = { sequence, mode: 'Hard', gracePeriodSeconds: 0, fallback: 'Hard', cd };
    this.#isCdDue = cd;
  }

  #ask(state: PowerRequest['state']): void {
    this.#request = { ...this.#request, state, sequence: this.#request.sequence + 1, mode: 'Hard', restart: undefined };
    this.#isCdDue = false;
    this.#earliestBootMs = 0;
    this.#restartsInRow = 0;
  }

  async #tick(): Promise<void> {
    this.#now++;
    for (const [episode, end] of this.#endOf) if (end <= this.#now) this.#end(episode);
    this.#isCopying ||= this.#endOf.has('move') && !this.#power.boot?.shutdown?.isForProbe;
    this.#guest?.tick(this.#isHeldBack());
    if (this.#guest?.isOff) this.#exit('GuestShutdown');
    if (this.#endOf.has('stall') || this.#endOf.has('agentDown')) return;
    for (const { resolve } of this.#pending.filter(({ atSeconds }) => atSeconds <= this.#now)) resolve();
    this.#pending = this.#pending.filter(({ atSeconds }) => atSeconds > this.#now);
    await Promise.resolve();
    this.#step();
  }

  #end(episode: Episode): void {
    this.#endOf.delete(episode);
    if (episode === 'agentDown') this.#replaceAgent();
    if (episode !== 'move') return;
    const { boot, sequence, bootCount, crashCount, lastBootId, restart, hasDiskBooted } = this.#power;
    const hasArrived = this.#isCopying && this.#guest && boot && !boot.shutdown && this.#random.chance(0.7);
    this.#isCopying = false;
    if (!hasArrived) return;
    this.#guest?.move();
    this.#prober = this.#startProber();
    this.#power = {
      ...INITIAL_STATE,
      sequence,
      bootCount,
      crashCount,
      lastBootId,
      restart,
      hasDiskBooted,
      boot: { ...boot, ioError: undefined, ...carryMedium(boot) },
    };
    this.#restartsInRow = 0;
  }

  /** Some are upgrades from an agent that recorded no medium, under a guest that has long run from its disk. */
  #replaceAgent(): void {
    this.#prober = this.#startProber();
    const { boot } = this.#power;
    if (!boot?.isMediumKnown || boot.isFromCd || !this.#random.chance(0.3)) return;
    this.#power = { ...this.#power, boot: { ...boot, isMediumKnown: undefined } };
  }

  #isHeldBack(): boolean {
    return this.#isCopying || HOLDING_BACK.some((episode) => this.#endOf.has(episode));
  }

  #startProber(): LivenessProber {
    return new LivenessProber(({ timeoutSeconds }) => {
      const hasPassed = this.#endOf.has('noSockets') ? undefined : this.#guest?.answers(this.#isHeldBack()) === true;
      if (hasPassed) this.#restartsInRow = 0;
      const atSeconds = this.#now + (hasPassed ? 0 : this.#random.below(timeoutSeconds + 1));
      return new Promise((resolve) => this.#pending.push({ atSeconds, resolve: () => resolve(hasPassed) }));
    });
  }

  #observeQemu(): QemuObservation | undefined {
    if (this.#qemu?.state !== 'running') return this.#qemu;
    if (this.#endOf.has('silentQemu')) return { state: 'unknown' };
    return this.#endOf.has('fullStorage') ? { state: 'paused', reason: 'NoSpace' } : this.#qemu;
  }

  #observeSigns(): PowerObservation['signs'] {
    if (!this.#guest) return undefined;
    const { reads, network } = this.#guest;
    return { isQemuSilent: false, areCpusStopped: false, hasCd: true, network, medium: judgeReads(reads, 'BIOS') };
  }

  #step(): void {
    const before = this.#power;
    const observation: PowerObservation = {
      nowMs: this.#now * 1000,
      request: this.#request,
      policy: { onGuestShutdown: 'Stop', onCrash: this.#onCrash },
      launcher: 'ready',
      disk: { state: 'ready' },
      qemu: before.boot && this.#observeQemu(),
      signs: this.#observeSigns(),
    };
    const copies = { isTransferring: this.#endOf.has('move'), hasSnapshot: this.#endOf.has('backup') };
    const { boot } = before;
    const liveness =
      boot && this.#prober.check(this.#probe, boot, hasExcuse(boot, observation, copies), observation.nowMs);
    const { state, action } = decide(before, { ...observation, liveness });
    this.#power = state;
    this.#check(before, action);
    this.#checkCd(observation);
    this.#perform(action);
  }

  #check({ boot: before }: PowerState, action: Action | undefined): void {
    const shutdown = this.#power.boot?.shutdown;
    const begins = shutdown?.isForProbe && !before?.shutdown?.isForProbe;
    const cuts = shutdown?.isForProbe && shutdown.forced && !before?.shutdown?.forced;
    if (begins && !this.#guest?.hang) this.#violate('a healthy guest is restarted');
    if (begins && this.#guest?.isFromCd) this.#violate('a guest that runs from its CD is restarted');
    if (begins && this.#request.state === 'Stopped') this.#violate('a guest that is to stop is restarted');
    if ((begins || cuts || action === 'pressPowerButton') && this.#isHeldBack())
      this.#violate(`a guest is shut down during ${[...this.#endOf.keys()]}`);
    if (cuts) this.reached.add('a cut of the power');
    if (this.#power.isHalted) this.#violate('the restart has left the VM off');
    if (action === 'launch' && this.#now * 1000 < this.#earliestBootMs) this.#violate('a boot skips the backoff');
    if (action === 'launch' && this.#request.state === 'Stopped') this.#violate('a stopped VM boots');
  }

  #checkCd(observation: PowerObservation): void {
    const guest = this.#guest;
    if (!guest || !this.#power.boot || Math.max(guest.reads.cdBytes, guest.reads.diskBytes) === 0) return;
    if (guest.isFromCd !== Boolean(this.#power.boot.isFromCd)) this.#violate('the agent mistakes the medium');
    if (this.#power.boot.shutdown?.forced) return;
    if (guest.network === 'up') this.#isDiskExpected = true;
    if (!guest.isFromCd) return;
    const fault = findGuestFault(this.#power, observation);
    this.reached.add(this.#isDiskExpected ? 'a fall to the CD' : 'an installer');
    if (this.#isDiskExpected && fault !== DISK_NO_LONGER_BOOTS)
      this.#violate('a disk that no longer boots goes unnoticed');
    if (fault && ![DISK_NO_LONGER_BOOTS, PROBE_FAILED_BESIDE_CD, REBOOT_LOOP].includes(fault as never))
      this.#violate(`an installer is reported as ${fault.reason}`);
    if (fault && this.#wasCdAskedFor) this.#violate('an installer that was asked for has a fault');
  }

  #perform(action: Action | undefined): void {
    if (action === 'launch') this.#qemu = { state: 'prelaunch' };
    if (action === 'pressPowerButton') this.#guest?.pressPowerButton();
    if (action === 'quit' || action === 'kill') this.#exit('Crashed');
    if (action !== 'resume' || this.#qemu?.state !== 'prelaunch') return;
    this.#qemu = { state: 'running' };
    const isCdFirst = this.#power.boot?.isCdFirst === true;
    if (isCdFirst !== this.#isCdDue) this.#violate(`a boot puts the ${isCdFirst ? 'CD' : 'disk'} first`);
    this.#wasCdAskedFor = isCdFirst;
    this.#isDiskExpected &&= !isCdFirst;
    this.#isCdDue = false;
    const { startupSeconds } = this.#probe;
    this.#guest = new Guest(
      this.#random,
      startupSeconds - 1 - this.#random.below(this.#random.pick([3, startupSeconds])!),
      isCdFirst || this.#isDiskBlank,
    );
    if (this.#isBroken) this.#guest.hang = 'kernel';
  }

  #exit(reason: string): void {
    this.#qemu = { state: 'exited', cause: { reason } };
    this.#guest = undefined;
    if (!this.#power.boot?.shutdown?.isForProbe || this.#request.sequence > this.#power.sequence) return;
    this.#earliestBootMs = this.#now * 1000 + backoffMs(this.#restartsInRow++);
    this.reached.add(this.#restartsInRow > 3 ? 'a long backoff' : `a restart after ${reason}`);
  }

  #violate(violation: string): void {
    this.violations.push(`at ${this.#now} s ${violation}`);
  }
}
