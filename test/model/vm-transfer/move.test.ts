/** Random moves in which any process can end at any point, and every message is late. */
import { expect, test } from 'vitest';
import { hasStaleMemory } from '../../../core/compute-node/migration/record.ts';
import type { TransferRequest } from '../../../core/compute-node/transfer.ts';
import type { MigrationMode } from '../../../crds/compute/migration.ts';
import { Random } from '../random.ts';
import { SharedDataDisk } from './data-disk.ts';
import { type GuestLoad, SourcePod } from './source.ts';
import { TargetPod } from './target.ts';

const SEEDS = 2000;
const FAULTY_STEPS = 250;
const CALM_STEPS = 600;

/** Without a fault, each of these guests must move. */
const LOADS: Record<MigrationMode, GuestLoad[]> = {
  Stopped: ['idle'],
  Live: ['idle', 'busy'],
  Restart: ['idle', 'busy', 'flooding'],
};

class Move {
  readonly target = new TargetPod();
  readonly source: SourcePod;
  /** Only in a live migration. In the other modes, no qemu of the target opens a data disk while the source's pod exists. */
  readonly dataDisk?: SharedDataDisk;
  /** The target's node is off for good, and an administrator has forced the abort. */
  isForced = false;
  /** The controller learns of a commit only once the faults have ended, so the guest can run long on a target in doubt. */
  readonly #losesController: boolean;
  readonly #mode: MigrationMode;
  readonly #random: Random;
  readonly #requests: Record<TransferRequest['role'], TransferRequest>;
  #order: TransferRequest['order'];
  #nowMs = 0;
  #acknowledged = 0;
  #wasGivenUp = false;
  /** The controller has learned of the commit. */
  #isAdopted = false;
  /** Something has happened after which the source's guest may boot again. */
  #mayReboot = false;

  constructor(mode: MigrationMode, random: Random) {
    this.source = new SourcePod(mode !== 'Stopped', this.target);
    this.source.load = random.pick(LOADS[mode])!;
    if (mode === 'Live' && random.chance(0.5)) this.dataDisk = new SharedDataDisk(this.source, this.target);
    this.#losesController = random.chance(0.5);
    this.#mode = mode;
    this.#random = random;
    this.#requests = { Source: { id: 'id', role: 'Source', mode }, Target: { id: 'id', role: 'Target', mode } };
    this.target.isReachable = random.chance(0.5);
  }

  step(faultRate: number): void {
    const { source, target } = this;
    const random = this.#random;
    const isKilled = (): boolean => random.chance(faultRate * 10);
    const isCutOff = this.#losesController && faultRate > 0 && target.record === 'accepted';
    this.#nowMs += 10;
    random.pick([
      () => source.step(this.#requests.Source, this.#nowMs, isKilled),
      () => (this.isForced ? undefined : target.step(this.#requests.Target, this.#nowMs, isKilled)),
      () => source.advanceQemu(random),
      () => this.#write(),
      () => (isCutOff ? undefined : this.#relay()),
    ])!();
    if (random.chance(faultRate)) this.#injectFault();
    if (isCutOff && random.chance(faultRate * 2)) this.#giveUpTarget();
  }

  findViolation(): string | undefined {
    const { source, target } = this;
    const isAccepted = target.record === 'accepted' && !this.isForced;
    this.#wasGivenUp ||= source.report?.state === 'rolledBack' || target.report?.state === 'refused';
    if (isAccepted && source.disk === 'present') return 'both sides have the disk';
    if (source.isGuestRunning && source.disk === 'yielded') return 'the source runs without its disk';
    if (target.qemu === 'running' && !isAccepted) return 'the target runs without the disk';
    if (isAccepted && this.#wasGivenUp) return 'a migration that was given up was accepted';
    if (target.hasLostMemory) return "the target has accepted without the guest's memory";
    if (source.report?.state === 'accepted' && target.record !== 'accepted')
      return 'the source reports a commit that did not happen';
    if (this.#mode === 'Live' && source.isGuestRunning && source.qemu?.id !== 1 && !this.#mayReboot)
      return 'a failed migration has rebooted the guest';
    if ((isAccepted ? target : source).writes !== this.#acknowledged) return 'a write is lost';
    return this.dataDisk?.findViolation();
  }

  #write(): void {
    if (this.source.isGuestRunning) this.#acknowledged = ++this.source.writes;
    if (this.target.qemu === 'running') this.#acknowledged = ++this.target.writes;
    this.dataDisk?.write();
  }

  /** As the controller does. Each pod gets its request at another time. */
  #relay(): void {
    const { source, target } = this;
    const { isForced } = this;
    if (isForced || source.report?.state === 'rolledBack' || target.report?.state === 'refused')
      this.#order = 'TakeBack';
    else this.#isAdopted ||= [source, target].some(({ report }) => report?.state === 'accepted');
    const refusal = { mode: this.#mode, isForced, reason: target.report?.reason };
    const isMemoryStale = hasStaleMemory(refusal, this.dataDisk !== undefined);
    this.#mayReboot ||= isMemoryStale;
    const role = this.#random.chance(0.5) ? 'Source' : 'Target';
    const { report } = role === 'Source' ? target : source;
    const order = role === 'Target' && this.#order ? 'Abort' : this.#order;
    this.#requests[role] = {
      ...this.#requests[role],
      order,
      isMemoryStale,
      peer: report && { ...report, address: '' },
    };
  }

  /** The writes to the target's root disk are given up with it. */
  #giveUpTarget(): void {
    const { source, target } = this;
    const how = this.#random.chance(0.5) ? 'fence' : 'loseStorage';
    if (this.#isAdopted || this.isForced) return;
    // Only the source's yield tells a target without files that it had some.
    if (how === 'loseStorage' && (target.isReachable || this.#requests.Target.peer?.state !== 'yielded')) return;
    if (how === 'fence') {
      target.losePod();
      target.report = undefined;
      this.isForced = true;
      // A source that has heard of the commit ends its qemu.
      this.#mayReboot ||= target.record === 'accepted' && target.isReachable;
    } else target.loseStorage();
    this.#acknowledged = source.writes;
  }

  #crashSource(crash: () => unknown): void {
    this.#mayReboot = true;
    crash();
  }

  #injectFault(): void {
    const { source, target } = this;
    this.#random.pick<() => unknown>([
      () => this.#crashSource(() => (source.qemu = undefined)),
      () => (target.qemu = undefined),
      () => this.#crashSource(() => source.losePod()),
      () => target.losePod(),
      () => this.#giveUpTarget(),
      () => source.failMirror(),
      () => source.breakMigration(),
      () => (this.#order ??= 'Abort'),
      () => (this.#nowMs += 60_000),
    ])!();
  }
}

/** Returns the last states that both sides have reported. */
function simulate(mode: MigrationMode, seed: number, faultRate: number): string {
  const move = new Move(mode, new Random(seed));
  for (let step = 0; step < FAULTY_STEPS + CALM_STEPS; step++) {
    move.step(step < FAULTY_STEPS ? faultRate : 0);
    const violation = move.findViolation();
    if (violation) throw new Error(`seed ${seed}, step ${step}: ${violation}`);
  }
  if (move.source.qemu?.isLimited) throw new Error(`seed ${seed}: the guest's writes stay limited`);
  return `${move.source.report?.state} ${move.isForced ? 'fenced' : move.target.report?.state}`;
}

const outcomes = (mode: MigrationMode, seeds: number, faultRate: number): Set<string> =>
  new Set(Array.from({ length: seeds }, (_, seed) => simulate(mode, seed, faultRate)));

test.each(['Stopped', 'Restart', 'Live'] as const)('a %s move loses no write, and ends on one side', (mode) => {
  expect(outcomes(mode, 100, 0)).toEqual(new Set(['accepted accepted']));
  expect(outcomes(mode, SEEDS, 0.02)).toEqual(
    new Set(['accepted accepted', 'rolledBack refused', 'rolledBack fenced']),
  );
});
