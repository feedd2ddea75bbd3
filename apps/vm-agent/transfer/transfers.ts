/** Runs this agent's side of one transfer at a time, as a part of each step of the agent's loop. */

import { rmSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { join } from 'node:path';
import { TARGET_DISK_LOST, type TransferReport, type TransferRequest } from '../../../core/compute-node/transfer.ts';
import { type Cause, causeOf, hasCode, messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { readShared, writeAtomically } from '../files.ts';
import { MAX_LIST_LENGTH } from '../network/connections.ts';
import type { Machine } from '../qemu/machine.ts';
import { QmpSilence } from '../qemu/qmp.ts';
import { DiskCheck } from './disk-check.ts';
import { DiskRecord, type TargetRecord } from './disk-record.ts';
import { cutConnections } from './helper.ts';
import { createKey, isSigned, PSK_FILE, publicKeyOf, sign } from './keys.ts';
import { SIGNATURE_HEADER } from './peer-call.ts';
import { ATTEMPT_FILE } from './presence.ts';
import { holdWhileYielded } from './source/report.ts';
import { Source } from './source/source.ts';
import type { SourceAttempt } from './source/types.ts';
import { directAnswer, type TargetAttempt } from './target/decide.ts';
import { Target } from './target/target.ts';
import type { AgentSetup, Context, Decision, StepInput, TransferResult } from './types.ts';

interface Side<State, Action> {
  decide(attempt: State, context: Context): Promise<Decision<State, Action>>;
  perform(action: Action, attempt: State, context: Context): Promise<State>;
  fail(attempt: State, failure: Cause): State;
  describe(attempt: State, context: Context): TransferResult;
}

/** Events of qemu and the peer's call start a step sooner. */
const ACTIVE_POLL_MS = 100;
const SWITCHING_POLL_MS = 10;
/** Each is followed at once by the next, so that a live migration's pause has no other work in it. */
const MAX_ACTIONS_PER_STEP = 8;
const RENAMES = ['yield', 'takeBack', 'accept', 'refuse'];

export class Transfers {
  pollMs?: number;
  readonly #setup: AgentSetup;
  readonly #machine: Machine;
  readonly #record: DiskRecord;
  readonly #store: AttemptStore;
  #source: Source;
  #target: Target;
  #check: DiskCheck;
  /** The source's call, while it waits for the answer. */
  #call?: ServerResponse;
  #lastError?: string;

  constructor(setup: AgentSetup, machine: Machine) {
    this.#setup = setup;
    this.#machine = machine;
    this.#record = new DiskRecord(setup.directories.state);
    this.#store = new AttemptStore(setup.directories.run);
    this.#source = new Source(this.#record);
    this.#target = new Target(this.#record);
    this.#check = new DiskCheck(setup);
    machine.qmp.onEvent = (name): void => this.#onEvent(name);
  }

  async step(input: StepInput): Promise<TransferResult> {
    const wanted = input.request?.transfer;
    // The power of a running guest does not depend on its storage, which can hang.
    if (wanted || this.#store.attempt || !this.#record.isKnown) await this.#record.read();
    const attempt = this.#currentAttempt(wanted, input);
    const isWanted = attempt?.id === wanted?.id;
    const context = this.#contextOf(input, isWanted ? wanted : undefined);
    let result: TransferResult = {};
    if (attempt?.role === 'Source') result = await this.#advanceSource(attempt, context);
    if (attempt?.role === 'Target') result = await this.#advanceTarget(attempt, context);
    this.#answerWaitingCall(result);
    const isSwitching = attempt?.mode === 'Live' && result.report?.state === 'switching';
    const activePollMs = isSwitching ? SWITCHING_POLL_MS : ACTIVE_POLL_MS;
    this.pollMs = result.isActive ? activePollMs : undefined;
    return {
      ...result,
      // A new pod has no request at first, and must not forget what it has reported.
      report: input.request ? (isWanted ? result.report : undefined) : input.status.transfer,
      hold: this.#record.yieldedTo === undefined ? result.hold : holdWhileYielded(context),
    };
  }

  answerCall(request: IncomingMessage, response: ServerResponse): void {
    const { attempt } = this.#store;
    if (attempt?.role !== 'Target' || !isSigned(attempt, 'yielded', request.headers[SIGNATURE_HEADER]))
      return void response.writeHead(403).end();
    const target = this.#target;
    let connections = '';
    request.on('data', (data) => {
      if (connections.length < MAX_LIST_LENGTH) connections += data;
    });
    request.on('end', () => {
      this.#call?.destroy();
      this.#call = response;
      target.wasCalled = true;
      target.connections = connections;
      this.#setup.wake();
    });
  }

  #onEvent(name: string): void {
    if (this.pollMs === undefined) return;
    const { attempt } = this.#store;
    if (name === 'STOP' || name === 'RESUME') this.#source.stoppedAtMs = name === 'STOP' ? Date.now() : undefined;
    // Before it exits, qemu waits for its mirrors. Only a Restart migration expects the guest to shut down.
    if (name === 'SHUTDOWN' && attempt?.role === 'Source' && attempt.mode !== 'Restart')
      cutConnections(this.#machine.qmp).catch((error) => this.#logError('cutConnections', error));
    this.#setup.wake();
  }

  #answerWaitingCall({ report }: TransferResult): void {
    const { attempt } = this.#store;
    const answer = directAnswer(report);
    if (!attempt || !answer) return;
    this.#call?.writeHead(200, { [SIGNATURE_HEADER]: sign(attempt, answer) }).end();
    this.#call = undefined;
  }

  /** An attempt that is no longer requested is first brought to its end. */
  #currentAttempt(wanted: TransferRequest | undefined, { status }: StepInput): AnyAttempt | undefined {
    const { attempt } = this.#store;
    if (attempt && attempt.id === wanted?.id) return attempt;
    if (attempt) {
      // The file remembers a yield. A target that has received nothing may have failed to record its refusal.
      const isYielded = wanted !== undefined && this.#record.yieldedTo === attempt.id;
      const isUnused = attempt.stage === 'refusing' && this.#record.targetState(attempt.id) === 'none';
      if (!attempt.isReleased && !isYielded && !isUnused) return attempt;
      this.#store.clear();
      this.#source = new Source(this.#record);
      this.#target = new Target(this.#record);
      this.#check.cancel();
      this.#check = new DiskCheck(this.#setup);
      this.#call?.destroy();
      this.#call = undefined;
    }
    if (!wanted) return undefined;
    const record = this.#record.targetState(wanted.id);
    const previous = status.transfer;
    const privateKey = createKey();
    const keys = { privateKey, publicKey: publicKeyOf(privateKey) };
    this.#store.save(beginAttempt({ request: wanted, previous, record, ...keys, nowMs: Date.now() }));
    return this.#store.attempt;
  }

  /** Hides a request, or a peer's report, that is about another attempt. */
  #contextOf(input: StepInput, wanted: TransferRequest | undefined): Context {
    const transfer = wanted && { ...wanted, peer: wanted.peer?.id === wanted.id ? wanted.peer : undefined };
    const context: Context = {
      ...this.#setup,
      ...input,
      request: input.request && { ...input.request, transfer },
      machine: this.#machine,
      savePower: (power, inherited) => {
        context.power = power;
        return input.savePower(power, inherited);
      },
    };
    return context;
  }

  /** A disk that has not passed its check is never offered, so the target gets nothing of it. */
  async #advanceSource(attempt: SourceAttempt, context: Context): Promise<TransferResult> {
    const request = context.request?.transfer;
    const isDue = attempt.stage === 'new' && this.#record.sourceState(attempt.id) === 'present';
    const result = isDue && request?.check && !request.order ? this.#check.poll(request) : {};
    if (result === undefined) return { report: { id: attempt.id, state: 'preparing', isChecking: true } };
    const checked = result.failure ? this.#source.fail(attempt, result.failure) : attempt;
    return await this.#advance(this.#source, checked, context);
  }

  /** The disk is read back after the answer, for which the source would not wait that long. */
  async #advanceTarget(attempt: TargetAttempt, context: Context): Promise<TransferResult> {
    const request = context.request?.transfer;
    const result = await this.#advance(this.#target, attempt, context);
    if (!request?.check || result.report?.state !== 'accepted') return result;
    const check = this.#store.attempt?.isReleased ? this.#check.poll(request) : undefined;
    const outcome = check === undefined ? { isChecking: true } : { checksum: check.checksum, ...check.failure };
    return { ...result, report: { ...result.report, ...outcome } };
  }

  async #advance<State extends AnyAttempt, Action extends string>(
    side: Side<State, Action>,
    first: State,
    context: Context,
  ): Promise<TransferResult> {
    let attempt = first;
    let previousAction: Action | undefined;
    for (let count = 0; count < MAX_ACTIONS_PER_STEP; count++) {
      const { attempt: decided, action } = await side.decide(attempt, context);
      attempt = this.#save(decided);
      if (!action || action === previousAction) break;
      previousAction = action;
      try {
        attempt = this.#save(await side.perform(action, attempt, context));
        if (RENAMES.includes(action) || action === 'prepare') await this.#record.read();
      } catch (error) {
        this.#logError(action, error);
        // The next step observes whether qemu has carried the command out.
        if (error instanceof QmpSilence) break;
        await this.#record.read();
        attempt = this.#save(side.fail(attempt, failureOf(error, attempt)));
      }
    }
    return side.describe(attempt, context);
  }

  #save<State extends AnyAttempt>(attempt: State): State {
    const { id, role, stage, failure } = attempt;
    if (stage !== this.#store.attempt?.stage) log('transfer stage changed', { id, role, stage, ...failure });
    this.#store.save(attempt);
    return attempt;
  }

  #logError(action: string, error: unknown): void {
    const message = messageOf(error);
    if (message !== this.#lastError) log('transfer action failed', { action, error: message });
    this.#lastError = message;
  }
}

function failureOf(error: unknown, { role }: AnyAttempt): Cause {
  const isFull = hasCode(error, 'ENOSPC', 'EDQUOT') || messageOf(error).includes('No space left');
  const { reason, message = '' } = causeOf(error, isFull ? `${role}Full` : `${role}Failed`);
  return { reason, message: message.slice(0, 1000) };
}

interface BeginInput {
  request: TransferRequest;
  /** The last report that was stored with the disk. */
  previous?: TransferReport;
  record: TargetRecord;
  privateKey: string;
  publicKey: string;
  nowMs: number;
}

/**
 * The first state of an attempt that this process does not know. An attempt that had begun has lost its keys and its qemu.
 * Unless the files say otherwise, it has failed.
 */
export function beginAttempt({ request, previous, record, privateKey, publicKey, nowMs }: BeginInput): AnyAttempt {
  const { id, role, mode, order } = request;
  const known = previous?.id === id ? previous : undefined;
  const interrupted: Cause = {
    reason: `${role}Restarted`,
    message: `The ${role.toLowerCase()}'s pod or node was restarted during the copy. Try again`,
  };
  const hasEnded = known?.state === 'rolledBack' || known?.state === 'refused' || record === 'refused';
  const earlier = known?.reason === undefined ? undefined : { reason: known.reason, message: known.message };
  const failure = hasEnded || order ? earlier : interrupted;
  const base = { id, mode, privateKey };
  if (role === 'Source') {
    const source = { ...base, role, sinceMs: nowMs };
    return known ? { ...source, stage: 'rolledBack', failure, peerKey: known.targetKey } : { ...source, stage: 'new' };
  }
  const target = { ...base, role, targetKey: known ? known.targetKey : publicKey };
  if (record === 'accepted') return { ...target, stage: 'accepted' };
  // A target listens only once it has a record, and a source yields only to one that listens.
  const hasYielded = request.peer?.id === id && request.peer.state === 'yielded';
  const hasLostRecord = record === 'none' && (hasYielded || known?.state === 'copying');
  if (hasLostRecord || known?.state === 'accepted') return { ...target, stage: 'refusing', failure: TARGET_DISK_LOST };
  return known || record !== 'none' ? { ...target, stage: 'refusing', failure } : { ...target, stage: 'new' };
}

/** Keeps the current attempt, with its private key, in the run directory, which is in memory. */
type AnyAttempt = SourceAttempt | TargetAttempt;

class AttemptStore {
  attempt?: AnyAttempt;
  readonly #directory: string;
  #content?: string;

  constructor(runDirectory: string) {
    this.#directory = runDirectory;
    this.#content = readShared(join(runDirectory, ATTEMPT_FILE))?.toString();
    this.attempt = this.#content === undefined ? undefined : JSON.parse(this.#content);
  }

  save(attempt: AnyAttempt): void {
    const content = JSON.stringify(attempt);
    if (content === this.#content) return;
    writeAtomically(join(this.#directory, ATTEMPT_FILE), content);
    this.#content = content;
    this.attempt = attempt;
  }

  clear(): void {
    for (const name of [PSK_FILE, ATTEMPT_FILE]) rmSync(join(this.#directory, name), { force: true });
    this.#content = undefined;
    this.attempt = undefined;
  }
}
