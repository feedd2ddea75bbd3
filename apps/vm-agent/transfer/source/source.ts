/** Observes the source for its state machine, and performs its actions. */
import type { PowerRequest } from '../../../../core/compute-node/protocol.ts';
import type { Cause } from '../../../agent-common/failure.ts';
import { pendingRestart } from '../../power/decide.ts';
import type { PowerState } from '../../power/types.ts';
import type { ProcessState } from '../../qemu/launcher.ts';
import type { QmpClient } from '../../qemu/qmp.ts';
import type { DiskRecord } from '../disk-record.ts';
import { HELPER_ID } from '../helper.ts';
import { callTarget, isNbdServerAlive } from '../peer-call.ts';
import type { Answer, Context, Decision, TransferResult } from '../types.ts';
import { decideSource, enter, hasEnded, rollBack } from './decide.ts';
import { unreachable } from './failures.ts';
import { Pacer } from './pace.ts';
import { chooseProcess, connect, makeOffer, meetTarget } from './prepare.ts';
import { finalProgress, isWorthReporting, measureProgress, type TransferProgress } from './progress.ts';
import {
  allowDowntime,
  continueMigration,
  finishMirrors,
  ignoreWatchdog,
  limitWrites,
  querySource,
  startMigration,
} from './qemu.ts';
import { endProcess, release } from './release.ts';
import { holdWhileSwitching, sourceState } from './report.ts';
import { StallWatch } from './stall-watch.ts';
import type { Pace, SourceAction, SourceAttempt, SourceObservation, SourceQemu } from './types.ts';

const CALL_INTERVAL_MS = 500;
const CONNECT_TIMEOUT_MS = 30_000;

function observeGuest(power: PowerState, request: PowerRequest | undefined): SourceObservation['guest'] {
  const { boot, isHalted, sequence } = power;
  if (!request) return 'changing';
  const isNew = request.sequence > sequence;
  if (!boot) return request.state === 'Stopped' || (isHalted && !isNew) ? 'off' : 'changing';
  const { forced, isForProbe } = boot.shutdown ?? {};
  const isEnding = request.state === 'Stopped' || pendingRestart(power, request) || forced || isForProbe;
  return boot.startedAtMs === undefined || isEnding ? 'changing' : 'running';
}

async function setPace(attempt: SourceAttempt, pace: Pace, qmp: QmpClient): Promise<SourceAttempt> {
  const { writeBytesPerSecond: bytesPerSecond, downtimeMs } = pace;
  const { diskBytes = 0, drives = [] } = attempt;
  if (bytesPerSecond !== attempt.pace?.writeBytesPerSecond)
    await limitWrites(qmp, bytesPerSecond ? { bytesPerSecond, diskBytes, drives } : undefined);
  if (downtimeMs !== undefined) {
    await ignoreWatchdog(qmp);
    await allowDowntime(qmp, downtimeMs);
  }
  return { ...attempt, pace };
}

/** One for each attempt. */
export class Source {
  /** When qemu stopped the guest, unless it runs. */
  stoppedAtMs?: number;
  readonly #record: DiskRecord;
  readonly #stallWatch = new StallWatch();
  readonly #pacer = new Pacer();
  #qemu?: SourceQemu;
  #pace?: Pace;
  #progress?: { value: TransferProgress; atMs: number };
  #answer?: Answer;
  #nextCallMs = 0;

  constructor(record: DiskRecord) {
    this.#record = record;
  }

  async decide(attempt: SourceAttempt, context: Context): Promise<Decision<SourceAttempt, SourceAction>> {
    const { machine, request, power } = context;
    const { yieldedTo } = this.#record;
    const { processId } = attempt;
    const observeProcess = (): ProcessState | undefined =>
      processId === undefined ? undefined : machine.launcher.observeProcess(processId);
    const isCopying = observeProcess()?.state === 'started' && !hasEnded(attempt) && yieldedTo === undefined;
    const qemu = isCopying ? await querySource(machine.qmp).catch(() => undefined) : undefined;
    this.#qemu = qemu;
    this.#pace = qemu && this.#pacer.observe(attempt, qemu, Date.now());
    const stall = isCopying ? await this.#findStall(attempt, qemu, machine.qmp) : undefined;
    return decideSource(attempt, {
      nowMs: Date.now(),
      request: request?.transfer,
      gracePeriodSeconds: request?.gracePeriodSeconds ?? 0,
      disk: this.#record.sourceState(attempt.id),
      guest: observeGuest(power, request),
      launcher: machine.launcher.observe(),
      // Again, because an exit explains why qemu has not answered.
      process: observeProcess(),
      qemu,
      stoppedAtMs: this.stoppedAtMs,
      answer: this.#answer,
      stall,
      pace: this.#pace,
      fastestRate: this.#pacer.fastestRate,
    });
  }

  async perform(action: SourceAction, attempt: SourceAttempt, context: Context): Promise<SourceAttempt> {
    switch (action) {
      case 'chooseProcess':
        return chooseProcess(attempt, context);
      case 'offer':
        return makeOffer(attempt, context);
      case 'startMirrors':
        return attempt.target ? connect(attempt, context) : meetTarget(attempt, context);
      case 'setPace':
        return setPace(attempt, this.#pace ?? {}, context.machine.qmp);
      case 'migrate':
        await startMigration(context.machine.qmp, attempt.target!.address, attempt.target!.migrationPort ?? 0);
        return enter(attempt, 'migrating', Date.now());
      case 'freeze': {
        const isReady = context.machine.guestAgentOf(attempt.processId!).freeze(attempt.id);
        return isReady ? enter(attempt, 'finishing', Date.now()) : attempt;
      }
      case 'thaw': {
        const capture = context.machine.guestAgentOf(attempt.processId!).thaw(attempt.id);
        return capture ? { ...enter(attempt, 'sent', Date.now()), capture } : attempt;
      }
      case 'release':
        // The guest of a disk that another attempt has must stay paused.
        return { ...attempt, isReleased: this.#record.yieldedTo !== undefined || (await release(context)) };
      case 'endProcess':
        return { ...attempt, isReleased: await endProcess(context) };
      default:
        await this.#performWithoutResult(action, attempt, context);
        return attempt;
    }
  }

  async #performWithoutResult(action: SourceAction, attempt: SourceAttempt, context: Context): Promise<void> {
    const { qmp, launcher } = context.machine;
    if (action === 'startHelper') launcher.start(HELPER_ID);
    if (action === 'pressPowerButton') await this.#pressPowerButton(attempt, context);
    if (action === 'cutPower') await qmp.execute('stop');
    if (action === 'finishMirrors') await finishMirrors(qmp, this.#qemu?.jobs ?? []);
    if (action === 'continueMigration') await continueMigration(qmp);
    if (action === 'yield') await this.#record.yield(attempt.id);
    if (action === 'callTarget') this.#call(attempt, context);
    if (action === 'takeBack') await this.#record.takeBack();
  }

  /** The caller has read the record again, because a failed action may have renamed the disk. */
  fail(attempt: SourceAttempt, failure: Cause): SourceAttempt {
    const isDecided = hasEnded(attempt) || this.#record.yieldedTo === attempt.id;
    return isDecided ? attempt : rollBack(attempt, failure, Date.now());
  }

  describe(attempt: SourceAttempt, { request }: Context): TransferResult {
    const { id, failure, details, isReleased, processId } = attempt;
    const state = sourceState(attempt, this.#record.sourceState(id), request?.transfer?.order);
    const isSent = (state === 'yielded' || state === 'accepted') && attempt.diskBytes !== undefined;
    const progress = isSent ? finalProgress(attempt, this.#progress?.value) : this.#updateProgress(attempt);
    return {
      report: {
        id,
        state,
        targetKey: attempt.peerKey,
        ...(attempt.stage === 'rolledBack' && state !== 'yielded' ? failure : { details }),
        progress,
        awaitsReboot: attempt.awaitsReboot,
        capture: attempt.capture,
      },
      hold: holdWhileSwitching(attempt),
      isActive: !isReleased,
      usesLauncher: !isReleased && processId === HELPER_ID,
    };
  }

  #updateProgress(attempt: SourceAttempt): TransferProgress | undefined {
    const value = measureProgress(attempt, this.#qemu);
    const last = this.#progress;
    const atMs = Date.now();
    if (value && (!last || isWorthReporting(last.value, value, atMs - last.atMs))) this.#progress = { value, atMs };
    const reported = this.#progress?.value;
    return reported && attempt.isReleased ? { ...reported, slowdown: undefined } : reported;
  }

  async #findStall(attempt: SourceAttempt, qemu: SourceQemu | undefined, qmp: QmpClient): Promise<Cause | undefined> {
    const { target, stage, sinceMs } = attempt;
    if (!target) return undefined;
    if (stage === 'offered') return Date.now() - sinceMs > CONNECT_TIMEOUT_MS ? unreachable(attempt) : undefined;
    // qemu waits for its mirrors whenever the guest stops, resets a disk or exits.
    const isTargetSilent = !qemu && !(await isNbdServerAlive(target.address, target.nbdPort, 1000));
    // The target exits when this qemu dies, which can be before the launcher has recorded the death.
    if (isTargetSilent && qmp.isConnected) return unreachable(attempt);
    return this.#stallWatch.observe(attempt, qemu, Date.now());
  }

  async #pressPowerButton({ sinceMs }: SourceAttempt, { machine, power, request, savePower }: Context): Promise<void> {
    const { boot, sequence } = power;
    // After a rollback, a guest that powers off because of the button is booted again.
    const deadlineMs = sinceMs + (request?.gracePeriodSeconds ?? 0) * 1000;
    if (boot) await savePower({ ...power, boot: { ...boot, shutdown: { sequence, deadlineMs } } });
    await machine.qmp.execute('set-action', { shutdown: 'pause' });
    await machine.qmp.execute('system_powerdown');
  }

  /** In the background, so that a relayed answer or a power request does not wait for it. */
  #call(attempt: SourceAttempt, { machine, wake }: Context): void {
    if (!attempt.target || Date.now() < this.#nextCallMs) return;
    this.#nextCallMs = Number.POSITIVE_INFINITY;
    const connections = attempt.mode === 'Live' ? machine.network?.connections?.list() : undefined;
    void callTarget(attempt, attempt.target.address, attempt.target.agentPort, connections).then((answer) => {
      this.#answer ??= answer;
      this.#nextCallMs = Date.now() + CALL_INTERVAL_MS;
      wake();
    });
  }
}
