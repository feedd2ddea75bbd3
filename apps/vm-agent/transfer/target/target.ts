/** Observes the target for its state machine, and performs its actions. */
import type { Cause } from '../../../agent-common/failure.ts';
import type { Summary } from '../../power/summarize.ts';
import type { DiskRecord } from '../disk-record.ts';
import { HELPER_ID, killProcess } from '../helper.ts';
import type { Context, Decision, TransferResult } from '../types.ts';
import { observeCd } from './cd.ts';
import { abandoned, decideTarget, failTarget, type TargetAction, type TargetAttempt, targetState } from './decide.ts';
import { prepare } from './prepare.ts';
import { hasGuestArrived, listen, resumeGuest } from './qemu.ts';
import { findShortage, measureSpace } from './space.ts';

const cannotResume = ({ message }: Cause): Summary => ({
  state: 'paused',
  reason: 'ResumeFailed',
  message: `The guest has moved, but stays paused until qemu can open its disks for writing: ${message}`,
});

/** One for each attempt. */
export class Target {
  /** Whether the source has said directly that it has yielded. */
  wasCalled = false;
  /** From that call: the list of the connections that the guest had on the source. */
  connections = '';
  readonly #record: DiskRecord;

  constructor(record: DiskRecord) {
    this.#record = record;
  }

  async decide(attempt: TargetAttempt, context: Context): Promise<Decision<TargetAttempt, TargetAction>> {
    const { machine, request, directories } = context;
    const { launcher, qmp } = machine;
    const { wasCalled } = this;
    const record = this.#record.targetState(attempt.id);
    const hasYielded = wasCalled || attempt.yieldedAtMs !== undefined || request?.transfer?.peer?.state === 'yielded';
    const awaitsGuest = attempt.mode === 'Live' && record === 'incoming' && hasYielded;
    return decideTarget(attempt, {
      hasGuestArrived: awaitsGuest && (await hasGuestArrived(qmp).catch(() => false)),
      nowMs: Date.now(),
      request: request?.transfer,
      record,
      shortage: record === 'incoming' && !hasYielded ? findShortage(measureSpace(directories.state), 0) : undefined,
      cd: attempt.stage === 'new' ? observeCd(context) : undefined,
      hasOwnDisk: this.#record.hasOwnDisk(),
      launcher: launcher.observe(),
      process: attempt.processId === undefined ? undefined : launcher.observeProcess(attempt.processId),
      wasCalled,
    });
  }

  async perform(action: TargetAction, attempt: TargetAttempt, context: Context): Promise<TargetAttempt> {
    switch (action) {
      case 'prepare':
        return prepare(attempt, this.#record, context);
      case 'start':
        context.machine.launcher.start(attempt.processId!);
        return attempt;
      case 'listen':
        return listen(attempt, context);
      case 'accept':
        await this.#record.accept(attempt.id, attempt.offer!.format);
        return attempt;
      case 'refuse':
        await this.#record.refuse(attempt.id);
        return attempt;
      case 'activate':
        return { ...attempt, isReleased: await this.#activate(attempt, context) };
      case 'abandon': {
        // A guest that has booted since the commit has another qemu.
        const hasEnded = await killProcess(context.machine, context.power.boot?.id ?? attempt.processId ?? HELPER_ID);
        return hasEnded ? abandoned(attempt) : attempt;
      }
      case 'discard':
        return { ...attempt, isReleased: await this.#discard(attempt, context) };
    }
  }

  /** The caller has read the record again, because a failed action may have renamed the disk. */
  fail(attempt: TargetAttempt, failure: Cause): TargetAttempt {
    return failTarget(attempt, this.#record.targetState(attempt.id), failure);
  }

  describe(attempt: TargetAttempt): TransferResult {
    const { id, failure, details, isReleased, processId, targetKey } = attempt;
    const state = targetState(attempt, this.#record.targetState(id));
    if (state === 'refused')
      return {
        report: { id, state, targetKey, ...failure },
        hold: { state: 'failed', reason: 'TransferRefused', ...failure },
      };
    const report = { id, state, targetKey, details };
    // An accepted guest can be stopped even if its qemu hangs.
    if (state === 'accepted' && isReleased) return { report };
    if (state === 'accepted' && processId !== HELPER_ID)
      return { report, isActive: true, isGuestPaused: true, resumeFailure: failure && cannotResume(failure) };
    const hold: Summary = { state: 'provisioning', reason: 'ReceivingDisk' };
    return { report, hold, isActive: true };
  }

  /** The helper is killed, because the end of each mirror has flushed the disk. */
  async #activate({ processId }: TargetAttempt, { machine }: Context): Promise<boolean> {
    if (processId === undefined || machine.launcher.observeProcess(processId).state === 'exited') return true;
    if (processId === HELPER_ID) return killProcess(machine, processId);
    await resumeGuest(machine.qmp);
    machine.network?.connections?.resetInGuest(this.connections);
    return true;
  }

  async #discard({ id, processId }: TargetAttempt, { machine, power, savePower }: Context): Promise<boolean> {
    if (processId !== undefined && !(await killProcess(machine, processId))) return false;
    if (power.boot && !this.#record.hasOwnDisk()) await savePower({ ...power, boot: undefined });
    await this.#record.emptyRefused(id);
    return true;
  }
}
