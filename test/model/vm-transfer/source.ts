/** The source's pod in the model of a migration: the real state machine, with a model of qemu and of the actions. */

import { HELPER_ID } from '../../../apps/vm-agent/transfer/helper.ts';
import { decideSource, enter } from '../../../apps/vm-agent/transfer/source/decide.ts';
import { holdWhileSwitching, sourceState } from '../../../apps/vm-agent/transfer/source/report.ts';
import type {
  MirrorJob,
  SourceAction,
  SourceAttempt,
  SourceQemu,
} from '../../../apps/vm-agent/transfer/source/types.ts';
import { beginAttempt } from '../../../apps/vm-agent/transfer/transfers.ts';
import type { Answer } from '../../../apps/vm-agent/transfer/types.ts';
import type { TransferReport, TransferRequest } from '../../../core/compute-node/transfer.ts';
import type { Random } from '../random.ts';
import type { TargetPod } from './target.ts';

interface Qemu extends SourceQemu {
  id: number;
  isFinishing?: boolean;
  isPressed?: boolean;
  isLimited?: boolean;
  /** The key of the target that its connections lead to. */
  peerKey?: string;
}

/** The mirror catches up with a `busy` guest once its writes are limited, and with a `flooding` one once it is off. */
export type GuestLoad = 'idle' | 'busy' | 'flooding';

const FAILED_JOB = { state: 'concluded', error: 'Input/output error' };
const NOT_CONVERGING = { reason: 'NotConverging' };

export class SourcePod {
  disk: 'present' | 'yielded' = 'present';
  /** The number of writes on each disk. */
  writes = 0;
  load: GuestLoad = 'idle';
  qemu?: Qemu;
  /** Stored with the disk. */
  report?: TransferReport;
  #attempt?: SourceAttempt;
  #answer?: Answer;
  #boots = 0;
  readonly #isOn: boolean;
  readonly #target: TargetPod;

  constructor(isOn: boolean, target: TargetPod) {
    this.#isOn = isOn;
    this.#target = target;
    this.#boot();
  }

  get isGuestRunning(): boolean {
    return this.qemu?.runState === 'running';
  }

  losePod(): void {
    this.qemu = undefined;
    this.#attempt = undefined;
    this.#answer = undefined;
  }

  /** The agent is killed at each point at which `isKilled` returns true. */
  step(request: TransferRequest, nowMs: number, isKilled: () => boolean): void {
    const input = { request, previous: this.report, record: 'none' as const, privateKey: '', publicKey: '', nowMs };
    const previous = this.#attempt ?? (beginAttempt(input) as SourceAttempt);
    const qemu = this.qemu?.id === previous.processId ? this.qemu : undefined;
    const process = qemu ? { state: 'started' as const } : { state: 'exited' as const, cause: { reason: 'Crashed' } };
    const guestIfOn = this.qemu ? 'running' : 'changing';
    const { attempt, action } = decideSource(previous, {
      nowMs,
      request,
      gracePeriodSeconds: 30,
      disk: this.disk,
      guest: this.#isOn ? guestIfOn : 'off',
      launcher: 'ready',
      process: previous.processId === undefined ? undefined : process,
      qemu,
      answer: this.#answer,
      pace: qemu && this.#paceFor(previous),
      stall: this.load === 'flooding' && previous.stage === 'mirroring' && previous.pace ? NOT_CONVERGING : undefined,
    });
    this.#attempt = attempt;
    if (!this.#survives(isKilled)) return;
    // The real action saves the target's key, and connects in a second call.
    const isMeeting = action === 'startMirrors' && attempt.peerKey === undefined;
    const met = isMeeting ? { ...attempt, peerKey: request.peer?.details } : attempt;
    const result = action && !isMeeting ? this.#perform(action, attempt, nowMs) : met;
    if (!this.#survives(isKilled)) return;
    this.#attempt = result;
    const { id, details, peerKey: targetKey } = result;
    this.report = { id, state: sourceState(result, this.disk, request.order), details, targetKey };
    if (this.disk === 'present' && !holdWhileSwitching(result)) this.#boot();
  }

  /** One thing that qemu does by itself. */
  advanceQemu(random: Random): void {
    const { qemu } = this;
    if (!qemu) return;
    const job = this.#pickOpenJob(random);
    if (job && random.chance(0.5)) this.#advanceMirror(qemu, job);
    else if (qemu.isPressed && this.isGuestRunning) qemu.runState = 'shutdown';
    else if (qemu.migration.status === 'active') this.#setMigration('pre-switchover', 'finish-migrate');
    else if (qemu.migration.status === 'device') {
      this.#setMigration('completed', 'postmigrate');
      this.#target.receiveGuest(qemu.peerKey);
    }
  }

  /** The other mirrors and the migration go on, and can complete. */
  failMirror(random: Random): void {
    const job = this.#pickOpenJob(random);
    if (job) Object.assign(job, FAILED_JOB);
  }

  #pickOpenJob(random: Random): MirrorJob | undefined {
    return random.pick(this.qemu?.jobs.filter(({ state }) => state !== 'concluded') ?? []);
  }

  /** qemu resumes the guest by itself. */
  breakMigration(): void {
    if (['active', 'pre-switchover', 'device'].includes(this.qemu?.migration.status ?? ''))
      this.#setMigration('failed', 'running');
  }

  /** pace.test.ts has the real decisions. */
  #paceFor({ stage, pace }: SourceAttempt): SourceAttempt['pace'] {
    if (this.load === 'idle' || stage === 'shuttingDown') return {};
    return stage === 'mirroring' ? { writeBytesPerSecond: 1 } : pace;
  }

  #survives(isKilled: () => boolean): boolean {
    if (!isKilled()) return true;
    this.#answer = undefined;
    return false;
  }

  /** The guest has itself arrived by a migration, which qemu still reports. */
  #boot(): void {
    if (this.#isOn)
      this.qemu ??= { id: ++this.#boots, runState: 'running', jobs: [], migration: { status: 'completed' } };
  }

  #setMigration(status: string, runState: string): void {
    Object.assign(this.qemu!, { migration: { status }, runState });
  }

  #advanceMirror({ isFinishing, isLimited, peerKey }: Qemu, job: MirrorJob): void {
    if (this.isGuestRunning && (this.load === 'flooding' || (this.load === 'busy' && !isLimited))) return;
    if (this.#target.receiveWrites(job.drive, this.writes, peerKey)) job.state = isFinishing ? 'concluded' : 'ready';
    else Object.assign(job, FAILED_JOB);
  }

  #perform(action: SourceAction, attempt: SourceAttempt, nowMs: number): SourceAttempt {
    if (action === 'chooseProcess') {
      this.qemu ??= { id: HELPER_ID, runState: 'prelaunch', jobs: [], migration: {} };
      return { ...attempt, processId: this.qemu.id };
    }
    if (action === 'offer')
      return enter({ ...attempt, details: 'offer', drives: this.#target.drives }, 'offered', nowMs);
    if (action === 'yield' || action === 'takeBack') this.disk = action === 'yield' ? 'yielded' : 'present';
    if (action === 'callTarget') this.#answer ??= this.#target.call(attempt.peerKey);
    if (action === 'endProcess') this.qemu = undefined;
    if (action === 'release') this.#release();
    if (action === 'endProcess' || action === 'release') return { ...attempt, isReleased: true };
    return this.qemu ? this.#command(this.qemu, action, attempt, nowMs) : attempt;
  }

  #command(qemu: Qemu, action: SourceAction, attempt: SourceAttempt, nowMs: number): SourceAttempt {
    if (action === 'startMirrors') {
      qemu.peerKey = attempt.peerKey;
      for (const [index, drive] of this.#target.drives.entries())
        qemu.jobs[index] ??= { drive, state: 'copying', doneBytes: 0, remainingBytes: 0 };
      return enter(attempt, 'mirroring', nowMs);
    }
    if (action === 'setPace') {
      const pace = this.#paceFor(attempt);
      qemu.isLimited = pace?.writeBytesPerSecond !== undefined;
      return { ...attempt, pace };
    }
    if (action === 'migrate') {
      qemu.migration = { status: 'active' };
      return enter(attempt, 'migrating', nowMs);
    }
    if (action === 'pressPowerButton') qemu.isPressed = true;
    if (action === 'cutPower') qemu.runState = 'paused';
    if (action === 'finishMirrors') qemu.isFinishing = true;
    if (action === 'continueMigration') Object.assign(qemu, { jobs: [], migration: { status: 'device' } });
    return attempt;
  }

  #release(): void {
    const { qemu } = this;
    const isOver = !qemu || qemu.id === HELPER_ID || qemu.runState === 'shutdown';
    this.qemu = isOver ? undefined : { id: qemu.id, runState: 'running', jobs: [], migration: { status: 'cancelled' } };
  }
}
