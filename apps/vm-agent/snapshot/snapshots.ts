/**
 * Takes, watches and releases one snapshot at a time, as a part of each step of the agent's loop.
 *
 * The rule: a snapshot lasts while the request names its ID and its qemu process runs. Anything else ends it, and every
 * end passes through `releasing`. An ID is never taken twice, because the reader may have part of the first snapshot.
 *
 * For example, the backup of a running guest:
 *
 *   stage       ends when
 *   waiting     no transfer, start or stop is under way.
 *   taking      the guest is frozen, its disks are captured, and it is thawed again.
 *   exported    the restic pod has read the disks, and the controller withdraws the request.
 *   releasing   qemu has nothing left of the snapshot. The stage is then `released`.
 *
 * A stopped VM has no qemu, so it passes through `startingHelper` first, and needs neither a freeze nor a capture.
 */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DISK_MISSING, type PowerStatus } from '../../../core/compute-node/protocol.ts';
import type { Consistency, SnapshotReport, SnapshotRequest } from '../../../core/compute-node/snapshot.ts';
import { AgentError, backoffMs, type Cause, causeOf, messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { checkDisk } from '../disk/check.ts';
import { diskField } from '../disk/data-disks.ts';
import { findRootDisk } from '../disk/root-disk.ts';
import { readShared, writeAtomically } from '../files.ts';
import { pendingRestart } from '../power/decide.ts';
import { dataDiskNode, dataDiskOfNode } from '../qemu/data-disks.ts';
import { VARIABLES_FILE } from '../qemu/firmware.ts';
import type { Machine } from '../qemu/machine.ts';
import { QmpRefusal } from '../qemu/qmp.ts';
import { HELPER_ID, helperArguments, killProcess } from '../transfer/helper.ts';
import { createKey, PSK_FILE, publicKeyOf, writeTlsCredentials } from '../transfer/keys.ts';
import type { AgentSetup, StepInput } from '../transfer/types.ts';
import { isPublicKey, type SnapshotDetails } from './details.ts';
import { snapshotAttemptPath } from './presence.ts';
import {
  addFilters,
  type CapturedDisks,
  captureDisks,
  exportDisks,
  findFullScratch,
  queryDisks,
  queryRunState,
  releaseDisks,
  resumeIfPaused,
  TLS_ID,
} from './qemu.ts';
import { checkFreeSpace, planScratches, removeScratchFiles, type Scratch, scratchFull } from './scratch.ts';

export interface SnapshotInput extends Pick<StepInput, 'definition' | 'request' | 'power'> {
  /** Of the previous step. */
  status?: PowerStatus;
  /** A migration, or a copy to a claim, is using qemu or the disk. */
  isTransferring: boolean;
}

/** Each stage is saved before its work begins. */
interface Attempt {
  stage: 'waiting' | 'startingHelper' | 'taking' | 'exported' | 'releasing' | 'released';
  report: SnapshotReport;
  /** The boot ID of the qemu process that has the snapshot, until it is released. */
  processId?: number;
  scratches?: Scratch[];
}

/** The progress within the stage `taking`, which a new agent cannot continue. */
interface Taking {
  nodes: string[];
  /** Absent while the guest is being frozen. */
  captured?: CapturedDisks;
}

interface SpaceCheck {
  error?: Error;
  isDone?: boolean;
}

const MAX_MESSAGE_LENGTH = 1000;
const WITHDRAWN: Cause = { reason: 'SnapshotReleased', message: 'The snapshot was already released' };

const interrupted = (reason: string, event: string): AgentError =>
  new AgentError(reason, `${event} before the disks were copied. Try again`);

const shouldBeOff = ({ request, power }: SnapshotInput): boolean =>
  request?.state !== 'Running' || (power.isHalted === true && request.sequence <= power.sequence);

/** The pod's first address has the family of the cluster's first Service range. */
const anyAddress = (): string => (process.env.KUBERNETES_SERVICE_HOST?.includes(':') ? '::' : '0.0.0.0');

export class Snapshots {
  report?: SnapshotReport;
  readonly #setup: AgentSetup;
  readonly #machine: Machine;
  #attempt?: Attempt;
  #taking?: Taking;
  #spaceCheck?: SpaceCheck;
  #refusals = { count: 0, atMs: 0 };

  /** @param previous The last report that was stored with the disk. */
  constructor(setup: AgentSetup, machine: Machine, previous: SnapshotReport | undefined) {
    this.#setup = setup;
    this.#machine = machine;
    const saved = readShared(snapshotAttemptPath(setup.directories));
    if (saved) this.#attempt = JSON.parse(String(saved));
    else if (previous) {
      this.#attempt = { stage: 'releasing', report: previous };
      this.#fail(interrupted('SourceRestarted', "The VM's pod or node was restarted"));
    }
  }

  /** Meanwhile, no disk can grow or be transferred. */
  get isActive(): boolean {
    return this.#attempt?.processId !== undefined;
  }

  /** The launcher runs one qemu at a time, so no guest can boot. */
  get usesLauncher(): boolean {
    return this.#attempt?.processId === HELPER_ID;
  }

  async step(input: SnapshotInput): Promise<void> {
    const wanted = input.request?.snapshot;
    const isWanted = (): boolean => this.#attempt?.report.id === wanted?.id;
    await this.#advanceOrFail(isWanted() ? wanted : undefined, input);
    if (this.#attempt?.stage === 'releasing') await this.#release(this.#attempt, input);
    if (wanted && !isWanted() && !this.isActive) {
      // The work begins in the next step. By then the ID is stored with the disk, where a new pod finds it.
      this.#save({ stage: 'waiting', report: { id: wanted.id, state: 'preparing' } });
      this.#setup.wake();
    }
    // A new pod has no request at first, and must not forget what it has reported.
    this.report = isWanted() || !input.request ? this.#attempt?.report : undefined;
  }

  /** `wanted` is absent unless the request names the current attempt. */
  async #advanceOrFail(wanted: SnapshotRequest | undefined, input: SnapshotInput): Promise<void> {
    const attempt = this.#attempt;
    if (attempt === undefined || attempt.report.state === 'failed') return;
    if (wanted === undefined) return this.#fail(WITHDRAWN);
    await this.#advance(attempt, wanted, input).catch((error) => this.#fail(causeOf(error, 'SnapshotFailed')));
  }

  #save(attempt: Attempt): void {
    writeAtomically(snapshotAttemptPath(this.#setup.directories), JSON.stringify(attempt));
    this.#attempt = attempt;
    log('snapshot stage changed', { id: attempt.report.id, stage: attempt.stage });
  }

  /** The first cause counts. */
  #fail({ reason, message }: Cause): void {
    this.#taking = undefined;
    const { report, processId } = this.#attempt!;
    const { id, pauseMs } = report;
    const failed = { id, state: 'failed', reason, message: message?.slice(0, MAX_MESSAGE_LENGTH), pauseMs } as const;
    this.#save({ stage: 'releasing', processId, report: report.state === 'failed' ? report : failed });
  }

  async #advance(attempt: Attempt, wanted: SnapshotRequest, input: SnapshotInput): Promise<void> {
    if (attempt.stage === 'waiting') return this.#begin(attempt, wanted, input);
    if (attempt.stage === 'taking' && !this.#taking)
      throw interrupted('SourceRestarted', "The VM's agent was restarted");
    this.#checkProcess(attempt.processId!, input);
    if (this.#taking) return this.#capture(attempt, this.#taking, wanted);
    if (attempt.stage === 'exported') return this.#watch(attempt.scratches);
    this.#machine.launcher.start(HELPER_ID);
    if (await this.#runState()) await this.#take(attempt, wanted, input);
  }

  /** QMP is unavailable while qemu starts and exits. */
  #runState(): Promise<string | undefined> {
    return queryRunState(this.#machine.qmp).catch(() => undefined);
  }

  /** Waits while the VM starts or stops, which would end the snapshot. */
  async #begin(attempt: Attempt, wanted: SnapshotRequest, input: SnapshotInput): Promise<void> {
    const { power, request, status, isTransferring } = input;
    if (!isPublicKey(wanted.readerKey)) throw new AgentError('InvalidPeer', 'The restic pod sent an invalid readerKey');
    if (isTransferring || this.#machine.launcher.observe() !== 'ready') return;
    if (shouldBeOff(input)) return power.boot ? undefined : this.#startHelper(attempt, input);
    const failsToStart = !power.boot && status?.state === 'failed' && status.sequence === request?.sequence;
    if (failsToStart)
      throw new AgentError('SnapshotFailed', `The VM fails to start (${status.reason}). Stop it to back up its disks`);
    if (!power.boot || pendingRestart(power, request!)) return;
    const runState = await this.#runState();
    if (runState === 'running' || runState === 'io-error')
      await this.#take({ ...attempt, processId: power.boot.id }, wanted, input);
  }

  async #startHelper(attempt: Attempt, { definition, power }: SnapshotInput): Promise<void> {
    const { run, state } = this.#setup.directories;
    const disk = findRootDisk(state);
    if (!disk)
      throw new AgentError(DISK_MISSING, 'The storage of spec.root has no disk. A new VM gets it when it starts');
    await checkDisk(disk, diskField(undefined), power.bootCount > 0);
    // As for a boot, an empty claim gets its disk now.
    const dataDisks = (await this.#machine.prepareDataDisks(definition, power)).map(dataDiskNode);
    const path = join(state, VARIABLES_FILE);
    const variables = existsSync(path) ? path : undefined;
    const helper = helperArguments({ runDirectory: run, disk, variables, dataDisks, isReadOnly: true });
    this.#save({ ...attempt, stage: 'startingHelper', processId: HELPER_ID });
    this.#machine.launcher.queue(HELPER_ID, helper, []);
    this.#machine.launcher.start(HELPER_ID);
  }

  #checkProcess(processId: number, input: SnapshotInput): void {
    const { launcher } = this.#machine;
    const qemu = launcher.observeProcess(processId);
    if (processId !== HELPER_ID) {
      if (qemu.state === 'exited') throw interrupted('PowerChanged', 'The guest stopped or restarted');
      return;
    }
    if (!shouldBeOff(input)) throw interrupted('PowerChanged', 'The VM was started');
    if (launcher.observe() !== 'ready') throw interrupted('SourceRestarted', "The VM's pod was stopped");
    if (qemu.state === 'exited') throw new Error(qemu.cause.message ?? 'qemu has exited');
  }

  async #take(attempt: Attempt, wanted: SnapshotRequest, { definition }: SnapshotInput): Promise<void> {
    const { directories } = this.#setup;
    const { qmp } = this.#machine;
    this.#save({ ...attempt, stage: 'taking' });
    const all = await queryDisks(qmp);
    const usage = all.filter(({ node }) => !wanted.skippedDataDisks?.includes(dataDiskOfNode(node) ?? ''));
    const missing = definition.dataDisks?.find(({ name }) => !all.some(({ node }) => dataDiskOfNode(node) === name));
    if (missing) throw new AgentError(DISK_MISSING, `${diskField(missing.name)} is not attached yet. Restart the VM`);
    if (this.usesLauncher) {
      const captured = { disks: usage.map(({ node }) => ({ live: node })), takenAt: new Date().toISOString() };
      return this.#export(attempt, wanted, captured, { consistency: 'Stopped' });
    }
    const scratches = await planScratches(usage, { directories, definition });
    await addFilters(qmp, scratches);
    this.#attempt = { ...attempt, stage: 'taking', scratches };
    this.#taking = { nodes: usage.map(({ node }) => node) };
    this.#setup.wake();
  }

  /** Takes several steps, because the guest can need long to freeze and to thaw. */
  async #capture(attempt: Attempt, taking: Taking, wanted: SnapshotRequest): Promise<void> {
    const guestAgent = this.#machine.guestAgentOf(attempt.processId!);
    if (!taking.captured && !guestAgent.freeze(wanted.id)) return;
    taking.captured ??= await captureDisks(this.#machine.qmp, taking.nodes);
    const consistency = guestAgent.thaw(wanted.id);
    if (!consistency) return;
    this.#taking = undefined;
    await this.#export(attempt, wanted, taking.captured, consistency);
  }

  async #export(
    attempt: Attempt,
    wanted: SnapshotRequest,
    captured: CapturedDisks,
    consistency: Consistency,
  ): Promise<void> {
    const { directories, listen } = this.#setup;
    const { qmp } = this.#machine;
    const { disks, takenAt, pauseMs } = captured;
    const { id, readerKey } = wanted;
    const privateKey = createKey();
    const keys = { id, privateKey, peerKey: readerKey };
    await qmp.execute('object-add', writeTlsCredentials(keys, directories.run, TLS_ID, 'server'));
    const port = await exportDisks(qmp, disks, listen.host ?? anyAddress());
    const publicKey = publicKeyOf(privateKey);
    const details = JSON.stringify({ publicKey, port, takenAt, capture: consistency, disks } satisfies SnapshotDetails);
    this.#save({ ...attempt, stage: 'exported', report: { id, state: 'exported', details, pauseMs } });
  }

  async #watch(scratches: Scratch[] | undefined): Promise<void> {
    if (!scratches) return;
    // A qemu that is too busy to answer still has the snapshot.
    const full = await findFullScratch(this.#machine.qmp, scratches).catch(() => undefined);
    if (full) throw scratchFull(full);
    if (this.#spaceCheck?.error) throw this.#spaceCheck.error;
    if (this.#spaceCheck && !this.#spaceCheck.isDone) return;
    // In the background, because the power of a running guest must not depend on its storage, which can hang.
    const check: SpaceCheck = {};
    this.#spaceCheck = check;
    checkFreeSpace(scratches).then(
      () => (check.isDone = true),
      (error) => {
        check.error = error;
        this.#setup.wake();
      },
    );
  }

  async #release({ processId, report }: Attempt, { definition }: SnapshotInput): Promise<void> {
    const { directories } = this.#setup;
    if (processId !== undefined) {
      if (!(await this.#releaseProcess(processId))) return;
      rmSync(join(directories.run, PSK_FILE), { force: true });
    }
    if (report.reason === 'SourceRestarted') await removeScratchFiles({ directories, definition });
    this.#spaceCheck = undefined;
    this.#refusals = { count: 0, atMs: 0 };
    this.#save({ stage: 'released', report });
  }

  /** Returns whether nothing of the snapshot is left in qemu. */
  async #releaseProcess(processId: number): Promise<boolean> {
    const { launcher, qmp } = this.#machine;
    if (processId === HELPER_ID) return killProcess(this.#machine, HELPER_ID);
    if (launcher.observeProcess(processId).state === 'exited') return true;
    const { count, atMs } = this.#refusals;
    try {
      await resumeIfPaused(qmp);
      // Each try can pause the guest.
      if (Date.now() < atMs + backoffMs(count)) return false;
      await releaseDisks(qmp);
      return true;
    } catch (error) {
      if (error instanceof QmpRefusal) this.#refusals = { count: count + 1, atMs: Date.now() };
      log('could not release the snapshot', { error: messageOf(error) });
      return false;
    }
  }
}
