/** Observes the source for its state machine, and performs its actions. */
import type { PowerRequest } from '../../../core/compute-node/protocol.ts';
import type { TransferReport } from '../../../core/compute-node/transfer.ts';
import type { Cause } from '../../failure.ts';
import { pendingRestart } from '../../power/decide.ts';
import type { PowerState } from '../../power/types.ts';
import type { ProcessState } from '../../qemu/launcher.ts';
import type { QmpClient } from '../../qemu/qmp.ts';
import { DRIVES } from '../details.ts';
import type { DiskRecord } from '../disk-record.ts';
import { cutConnections, HELPER_ID, ignoreRefusal, killProcess } from '../helper.ts';
import { callTarget, isNbdServerAlive } from '../peer-call.ts';
import type { Answer, Context, Decision, TransferResult } from '../types.ts';
import { decideSource, enter, hasEnded, isGuestDown, rollBack } from './decide.ts';
import { isMigrationActive, unreachable } from './failures.ts';
import { chooseProcess, connect, makeOffer, meetTarget } from './prepare.ts';
import { continueMigration, finishMirrors, querySource, removeMirrors, startMigration, TLS_ID } from './qemu.ts';
import { holdWhileSwitching, sourceState } from './report.ts';
import { StallWatch } from './stall-watch.ts';
import type { SourceAction, SourceAttempt, SourceObservation, SourceQemu } from './types.ts';

const CALL_INTERVAL_MS = 500;
const CONNECT_TIMEOUT_MS = 30_000;

function observeGuest(power: PowerState, request: PowerRequest | undefined): SourceObservation['guest'] {
  const { boot, isHalted, sequence } = power;
  if (!request) return 'changing';
  const isNew = request.sequence > sequence;
  if (!boot) return request.state === 'Stopped' || (isHalted && !isNew) ? 'off' : 'changing';
  const isEnding = request.state === 'Stopped' || pendingRestart(power, request) || boot.shutdown?.forced;
  return boot.startedAtMs === undefined || isEnding ? 'changing' : 'running';
}

/** One for each attempt. */
export class Source {
  /** When qemu stopped the guest, unless it runs. */
  stoppedAtMs?: number;
  readonly #record: DiskRecord;
  readonly #stallWatch = new StallWatch();
  #qemu?: SourceQemu;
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
      case 'migrate':
        await startMigration(context.machine.qmp, attempt.target!.address, attempt.target!.migrationPort ?? 0);
        return enter(attempt, 'migrating', Date.now());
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
    if (action === 'continueMigration') await continueMigration(qmp, attempt.drives!);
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
        ...(attempt.stage === 'rolledBack' && state !== 'yielded' ? failure : { details }),
        progress,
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
    return this.#progress?.value;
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

// The source's progress, thinned out because each change costs API writes and workflow events.

type TransferProgress = NonNullable<TransferReport['progress']>;

const MIN_INTERVAL_MS = 2000;
const MAX_INTERVAL_MS = 30_000;
const MIN_STEP = 0.02;

export function measureProgress(attempt: SourceAttempt, qemu: SourceQemu | undefined): TransferProgress | undefined {
  const { diskBytes: size = 0, stage } = attempt;
  const job = qemu?.jobs.find(({ drive }) => drive === 'root');
  if (!job) return undefined;
  // A job leaves out the holes, and has no total until it has found them.
  const work = job.doneBytes + job.remainingBytes;
  const diskTotalBytes = Math.max(size, work);
  const diskBytes = work === 0 && job.state === 'copying' ? 0 : diskTotalBytes - job.remainingBytes;
  const memoryRemainingBytes = stage === 'migrating' ? qemu?.migration.remainingBytes : undefined;
  return { diskBytes, diskTotalBytes, memoryRemainingBytes };
}

export function isWorthReporting(last: TransferProgress, next: TransferProgress, ageMs: number): boolean {
  if (ageMs < MIN_INTERVAL_MS) return false;
  const [before = 0, after = 0] = [last.memoryRemainingBytes, next.memoryRemainingBytes];
  return (
    ageMs >= MAX_INTERVAL_MS ||
    next.diskBytes - last.diskBytes >= next.diskTotalBytes * MIN_STEP ||
    Math.abs(after - before) > before * MIN_STEP
  );
}

function finalProgress({ diskBytes = 0, mode, pauseMs }: SourceAttempt, last?: TransferProgress): TransferProgress {
  const total = Math.max(diskBytes, last?.diskTotalBytes ?? 0);
  return { diskBytes: total, diskTotalBytes: total, ...(mode === 'Live' && { memoryRemainingBytes: 0, pauseMs }) };
}

// Ends an attempt in the source's qemu. Both functions return whether they are done, and are called until they are.

/** The source must have its disk, because this lets the guest run. */
async function release({ machine, power, savePower }: Context): Promise<boolean> {
  const { launcher, qmp } = machine;
  const { boot } = power;
  // The helper has only read the disk.
  if (!boot) return killProcess(machine, HELPER_ID);
  if (boot.startedAtMs === undefined || launcher.observeProcess(boot.id).state !== 'started') return true;
  // A new connection refuses out-of-band commands until its first command has run.
  await cutConnections(qmp).catch(ignoreRefusal);
  await qmp.execute('set-action', { shutdown: 'poweroff' });
  const qemu = await querySource(qmp);
  if (isMigrationActive(qemu) || qemu.runState === 'finish-migrate') {
    await qmp.execute('migrate_cancel');
    return false;
  }
  if (qemu.runState === 'paused' || qemu.runState === 'postmigrate') await qmp.execute('cont');
  if (isGuestDown(qemu.runState) && !boot.shutdown?.forced) {
    // The migration has shut the guest down, so no policy applies, and it boots again.
    const atMs = Date.now();
    const shutdown = { sequence: power.sequence, deadlineMs: atMs, forced: { atMs, reason: 'Requested' as const } };
    await savePower({ ...power, boot: { ...boot, shutdown } });
  }
  if (!(await removeMirrors(qmp, DRIVES))) return false;
  await qmp.execute('object-del', { id: TLS_ID }).catch(ignoreRefusal);
  return true;
}

/** qemu flushed the disk when it stopped the guest. */
async function endProcess({ machine, power, savePower }: Context): Promise<boolean> {
  machine.network?.connections?.resetPeers();
  if (!(await killProcess(machine, power.boot?.id ?? HELPER_ID))) return false;
  if (power.boot) await savePower({ ...power, boot: undefined });
  return true;
}
