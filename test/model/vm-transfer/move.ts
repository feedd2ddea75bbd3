/** A migration: both pods, the controller between them, the faults, and what must always hold. */
import type { TransferRequest } from '../../../core/compute-node/transfer.ts';
import type { Random } from '../random.ts';
import { Controller } from './controller.ts';
import { SharedDataDisk } from './data-disk.ts';
import type { Excuse } from './excuses.ts';
import type { Setup } from './setup.ts';
import { SourcePod } from './source.ts';
import { TARGET_PARTS, type TargetPart, TargetPod } from './target.ts';

type Role = TransferRequest['role'];

export class Move {
  readonly target: TargetPod;
  readonly source: SourcePod;
  readonly controller: Controller;
  /** Only in a live migration. In the other modes, no qemu of the target opens a data disk while the source's pod exists. */
  readonly dataDisk?: SharedDataDisk;
  /** Those that this run has needed. */
  readonly excuses = new Set<Excuse>();
  readonly #setup: Setup;
  readonly #random: Random;
  readonly #requests: Record<Role, TransferRequest>;
  #nowMs = 0;
  #acknowledged = 0;
  #wasGivenUp = false;
  #wasCommitted = false;
  #hasLostStorage = false;
  /** The target's last report before it lost the disk that it had accepted. */
  #beforeLoss?: Pick<TargetPod, 'report'>;
  #wasAdoptedDespiteLoss = false;
  /** Why the source's guest may boot again. */
  #rebootExcuse?: Excuse;

  constructor(setup: Setup, random: Random) {
    const { mode, load = 'idle', dataDrives = [] } = setup;
    this.target = new TargetPod(['root', ...dataDrives]);
    this.source = new SourcePod(mode !== 'Stopped', this.target);
    this.source.load = load;
    this.target.isReachable = setup.isTargetReachable ?? false;
    this.controller = new Controller(setup);
    if (setup.hasDataDisk) this.dataDisk = new SharedDataDisk(this.source, this.target);
    this.#setup = setup;
    this.#random = random;
    this.#requests = { Source: { id: 'id', role: 'Source', mode }, Target: { id: 'id', role: 'Target', mode } };
  }

  get #isAccepted(): boolean {
    return this.target.record === 'accepted' && !this.controller.isForced;
  }

  /** The last states that both sides have reported. */
  get outcome(): string {
    const { source, target, controller } = this;
    if (this.excuses.has('diskLostAfterCommit')) return 'lost with its new node';
    return `${source.report?.state} ${controller.isForced ? 'fenced' : target.report?.state}`;
  }

  step(faultRate: number): void {
    const random = this.#random;
    const isKilled = (): boolean => random.chance(faultRate * 10);
    const isCutOff = this.#setup.losesController && faultRate > 0 && this.#wasCommitted;
    this.#nowMs += 10;
    random.pick([
      () => this.stepAgent('Source', isKilled),
      () => this.stepAgent('Target', isKilled),
      () => this.source.advanceQemu(random),
      () => this.write(),
      () => (isCutOff ? undefined : this.relayTo(random.chance(0.5) ? 'Source' : 'Target')),
    ])!();
    if (random.chance(faultRate)) this.#injectFault();
    // Few steps lie between the yield and the end, and a lost target does the most harm there.
    if (this.source.disk === 'yielded' && !this.controller.isAdopted && random.chance(faultRate)) this.#loseTarget();
  }

  stepAgent(role: Role, isKilled = (): boolean => false): void {
    if (role === 'Source') this.source.step(this.#requests.Source, this.#nowMs, isKilled);
    else if (!this.controller.isForced) this.target.step(this.#requests.Target, this.#nowMs, isKilled);
    this.#wasCommitted ||= this.target.disk === 'root';
  }

  /** Each pod gets its request at another time. */
  relayTo(role: Role): void {
    const { source, target, controller } = this;
    const couldKnow = !controller.isAdopted && this.#beforeLoss && this.#beforeLoss.report !== target.report;
    this.deliver(controller.reconcile(role, { source: source.report, target: target.report }));
    if (couldKnow && controller.isAdopted) this.#wasAdoptedDespiteLoss = true;
  }

  deliver(request: TransferRequest): void {
    this.#requests[request.role] = request;
  }

  write(): void {
    const { source, target } = this;
    if (source.isGuestRunning) this.#acknowledged = ++source.writes;
    if (target.qemu === 'running' && this.#isAccepted) this.#acknowledged = target.write();
    else if (target.qemu === 'running') this.excuses.add('writesLostWithStorage');
    this.dataDisk?.write();
  }

  abort(): void {
    this.controller.order ??= 'Abort';
  }

  /** The target's pod keeps its request. */
  loseTargetParts(parts: readonly TargetPart[] = TARGET_PARTS): void {
    this.target.lose(parts);
    this.#hasLostStorage ||= parts.some((part) => part !== 'pod');
    if (!this.#wasCommitted || this.#isAccepted) return;
    this.#beforeLoss ??= { report: this.target.report };
    this.#giveUpWrites('writesLostWithStorage');
  }

  findViolation(): string | undefined {
    return this.#findSecondOwner() ?? this.#findLoss() ?? this.#findReboot() ?? this.dataDisk?.findViolation();
  }

  #findSecondOwner(): string | undefined {
    const { source, target, controller } = this;
    this.#wasGivenUp ||= source.report?.state === 'rolledBack' || target.report?.state === 'refused';
    if ((this.#isAccepted || controller.isAdopted) && source.disk === 'present') return 'both sides have the disk';
    if (source.isGuestRunning && source.disk === 'yielded') return 'the source runs without its disk';
    // A guest runs on deleted files until its agent's next step, which must come before the source gets its disk back.
    if (target.qemu === 'running' && (!this.#wasCommitted || source.disk === 'present' || this.#wasGivenUp))
      return 'the target runs without the disk';
    if (this.#isAccepted && this.#wasGivenUp) return 'a migration that was given up was accepted';
    const isReported = [source.report?.state, target.report?.state].includes('accepted');
    return isReported && !this.#wasCommitted ? 'a commit is reported that did not happen' : undefined;
  }

  #findLoss(): string | undefined {
    const { source, target, controller } = this;
    if (target.hasLostMemory) return "the target has accepted without the guest's memory";
    if ((this.#isAccepted ? target : source).writes !== this.#acknowledged) return 'a write is lost';
    if (this.#wasAdoptedDespiteLoss) return 'a target was adopted that had reported since it lost the disk';
    if (controller.isAdopted && !this.#isAccepted) this.excuses.add('diskLostAfterCommit');
    return undefined;
  }

  #findReboot(): string | undefined {
    const { source } = this;
    if (this.#setup.mode !== 'Live' || !source.isGuestRunning || source.qemu?.id === 1) return undefined;
    // A source that has heard of the commit ends its qemu.
    const mayHaveRun = this.controller.isMemoryStale || (this.#wasCommitted && this.target.isReachable);
    const isTargetLost = this.controller.isForced || this.#hasLostStorage;
    const excuse = this.#rebootExcuse ?? (mayHaveRun && isTargetLost ? 'rebootAfterLostTarget' : undefined);
    if (excuse === undefined) return 'a failed migration has rebooted the guest';
    this.#rebootExcuse = excuse;
    this.excuses.add(excuse);
    return undefined;
  }

  #giveUpWrites(excuse: Excuse): void {
    if (this.#acknowledged !== this.source.writes) this.excuses.add(excuse);
    this.#acknowledged = this.source.writes;
  }

  #loseTarget(): void {
    const random = this.#random;
    if (this.controller.isForced) return;
    if (random.chance(0.3)) this.#fenceTarget();
    else this.loseTargetParts(random.chance(0.5) ? TARGET_PARTS : TARGET_PARTS.filter(() => random.chance(0.5)));
  }

  #fenceTarget(): void {
    if (this.controller.isAdopted) return;
    this.target.losePod();
    this.target.report = undefined;
    this.controller.isForced = true;
    this.#giveUpWrites('forcedAbort');
  }

  #crashSource(crash: () => unknown): void {
    this.#rebootExcuse ??= 'rebootAfterCrash';
    crash();
  }

  #injectFault(): void {
    const { source, target } = this;
    this.#random.pick<() => unknown>([
      () => this.#crashSource(() => (source.qemu = undefined)),
      () => (target.qemu = undefined),
      () => this.#crashSource(() => source.losePod()),
      () => target.losePod(),
      () => this.#loseTarget(),
      () => source.failMirror(this.#random),
      () => source.breakMigration(),
      () => this.abort(),
      () => (this.#nowMs += 60_000),
    ])!();
  }
}
