/** One step of the agent's loop: observe, decide, save, act. */

import { existsSync } from 'node:fs';
import { PROTOCOL } from '../../core/compute-node/agent-protocol.ts';
import { hasClaim } from '../../core/compute-node/disks/data-disk-kinds.ts';
import { isGuestFault } from '../../core/compute-node/guest-faults.ts';
import { probeOfAgent } from '../../core/compute-node/pod/probes.ts';
import { usesTap } from '../../core/compute-node/pod-network.ts';
import type { PowerRequest, PowerStatus, VmDefinition } from '../../core/compute-node/protocol.ts';
import { AgentError, causeOf, messageOf } from '../agent-common/failure.ts';
import { log } from '../agent-common/log.ts';
import { DataFileWatch } from './disk/data-files.ts';
import { IsoWatch } from './disk/iso-watch.ts';
import { DiskProvisioner } from './disk/provisioner.ts';
import { type FreezeMemory, settleFreeze } from './guest-agent/freeze-watch.ts';
import { cannotReceive } from './health/faults.ts';
import { readDefinition, readRequest } from './inputs.ts';
import { hasProbeRules } from './network/probe-rules.ts';
import { removeCoreDumps, withFreezeRecord } from './old-formats.ts';
import { decide, wantsCdFirst } from './power/decide.ts';
import { type Summary, summarize } from './power/summarize.ts';
import {
  type DiskObservation,
  type GuestSigns,
  INITIAL_STATE,
  type LivenessResult,
  type PowerObservation,
  type PowerState,
  type QemuObservation,
} from './power/types.ts';
import { hasExcuse } from './probe/liveness.ts';
import { Machine } from './qemu/machine.ts';
import { snapshotAttemptPath } from './snapshot/presence.ts';
import type { Snapshots } from './snapshot/snapshots.ts';
import { StateStore } from './state-store.ts';
import { hasTransferFiles } from './transfer/presence.ts';
import type { Transfers } from './transfer/transfers.ts';
import type { AgentSetup, InheritedStatus, TransferResult } from './transfer/types.ts';

const MAX_MESSAGE_LENGTH = 1000;
/** How long slow storage can delay a freeze. The backup then goes on without one. */
const FREEZE_FLUSH_MS = 20_000;

export class Reconciler {
  /** Loaded when it is first needed, because most VMs never migrate. */
  transfers?: Transfers;
  readonly #setup: AgentSetup;
  readonly #store: StateStore;
  readonly #machine: Machine;
  readonly #disk: DiskProvisioner;
  readonly #isoWatch: IsoWatch;
  readonly #dataFiles: DataFileWatch;
  readonly #hasProbeRules = hasProbeRules();
  #definition?: VmDefinition;
  #request?: PowerRequest;
  #power?: PowerState;
  #status?: PowerStatus;
  #transfer: TransferResult = {};
  /** The guest has a fault that keeps it out of its Services. */
  #isCutOff = false;
  /** Loaded when it is first needed. */
  #snapshots?: Snapshots;

  constructor(setup: AgentSetup) {
    const { directories, accelerator, wake } = setup;
    this.#setup = setup;
    this.#store = new StateStore(directories);
    this.#machine = new Machine(directories, accelerator, wake, this.#createFreezeMemory());
    this.#disk = new DiskProvisioner(directories);
    this.#isoWatch = new IsoWatch(directories.state);
    this.#dataFiles = new DataFileWatch(directories.state);
  }

  /** Errors become the status. Exiting would hide the cause, and leave the guest without power control. */
  async reconcile(): Promise<PowerStatus> {
    const { podInfo } = this.#setup.directories;
    this.#definition = readDefinition(podInfo) ?? this.#definition;
    this.#request = readRequest(podInfo) ?? this.#request;
    try {
      if (!this.#definition)
        throw new AgentError('InvalidDefinition', "The pod's VM definition is absent or malformed");
      this.#power ??= await this.#restore(this.#definition);
      await this.#store.saveOwner(this.#definition);
      this.#dataFiles.poll();
      this.#machine.cdrom.fetch(this.#definition, this.#request, this.#power.boot === undefined);
      // A transfer and a snapshot need the same block nodes, key file and helper, so the later one waits.
      if (!this.#snapshots?.isActive) this.#transfer = await this.#stepTransfer(this.#power, this.#definition);
      await this.#stepSnapshot(this.#power, this.#definition);
      const { hold } = this.#transfer;
      return await (hold ? this.#hold(hold, this.#definition) : this.#step(this.#power, this.#definition));
    } catch (error) {
      return this.#updateStatus({ state: 'failed', ...causeOf(error, 'AgentError') });
    }
  }

  /** Whether the pod should be ready, as of the last `reconcile`. This also starts a probe of the guest that is due. */
  checkReadiness(): boolean {
    const boot = this.#power?.boot;
    if (this.#status?.state !== 'running' || !boot || !this.#definition || this.#transfer.isGuestPaused) return false;
    if (this.#isCutOff) return false;
    const probe = probeOfAgent(this.#definition);
    return probe === undefined || this.#machine.prober.check(probe, boot.id, Date.now());
  }

  async close(): Promise<void> {
    await this.#machine.network?.close();
  }

  #createFreezeMemory(): FreezeMemory {
    return {
      read: () => {
        const power = this.#power ?? INITIAL_STATE;
        const record = settleFreeze(this.#status?.lastFreeze, power);
        return { policy: this.#definition?.freeze, record, bootCount: power.bootCount };
      },
      write: (lastFreeze) => {
        this.#status &&= { ...this.#status, lastFreeze };
        this.#setup.wake();
      },
      flush: () => this.#save(this.#definition!, 0).then(() => this.#store.flush(FREEZE_FLUSH_MS)),
    };
  }

  async #restore(definition: VmDefinition): Promise<PowerState> {
    const { power, status } = await this.#store.open(definition);
    await this.#dataFiles.refresh();
    this.#status = withFreezeRecord(status);
    removeCoreDumps(this.#setup.directories.run);
    if (power.boot)
      this.#machine.guestAgentOf(power.boot.id, { guestAddresses: status?.guestAddresses, sshKeys: status?.sshKeys });
    this.#transfer = { report: status?.transfer };
    if (hasTransferFiles(this.#setup.directories)) await this.#loadTransfers();
    if (status?.snapshot || existsSync(snapshotAttemptPath(this.#setup.directories))) await this.#loadSnapshots();
    // A guest that is already running needs its DHCP server back. The next launch retries and reports a failure.
    await this.#machine
      .openNetwork(definition)
      .catch((error) => log('could not open the guest network', { error: messageOf(error) }));
    return power;
  }

  async #loadTransfers(): Promise<void> {
    const { Transfers } = await import('./transfer/transfers.ts');
    this.transfers = new Transfers(this.#setup, this.#machine);
  }

  async #stepTransfer(power: PowerState, definition: VmDefinition): Promise<TransferResult> {
    if (!this.transfers && this.#request?.transfer) await this.#loadTransfers();
    const savePower = async (changed: PowerState, inherited?: InheritedStatus): Promise<void> => {
      this.#power = changed;
      this.#status &&= { ...this.#status, ...inherited };
      // A target has just created its files.
      if (inherited) await this.#dataFiles.refresh();
      return this.#save(definition);
    };
    // A new target needs a status to keep what it inherits from the source.
    const status = this.#status ?? this.#updateStatus({ state: 'provisioning' });
    return this.transfers?.step({ definition, request: this.#request, power, status, savePower }) ?? {};
  }

  async #loadSnapshots(): Promise<void> {
    const { Snapshots } = await import('./snapshot/snapshots.ts');
    this.#snapshots = new Snapshots(this.#setup, this.#machine, this.#status?.snapshot);
  }

  async #stepSnapshot(power: PowerState, definition: VmDefinition): Promise<void> {
    if (!this.#snapshots && this.#request?.snapshot) await this.#loadSnapshots();
    const { isActive, usesLauncher, hold } = this.#transfer;
    const isTransferring = Boolean(isActive || usesLauncher || hold);
    await this.#snapshots?.step({ definition, request: this.#request, power, status: this.#status, isTransferring });
  }

  async #hold(summary: Summary, definition: VmDefinition): Promise<PowerStatus> {
    const status = this.#updateStatus(summary);
    await this.#save(definition, 0);
    return status;
  }

  #save({ adoptedBy, dataDisks = [] }: VmDefinition, timeoutMs?: number): Promise<void> {
    const hasDataFiles = Boolean(this.#dataFiles.files?.length) || !dataDisks.every(hasClaim);
    const power = this.#power ?? INITIAL_STATE;
    return this.#store.save({ adoptedBy, power, status: this.#status, hasDataFiles }, timeoutMs);
  }

  async #step(previous: PowerState, definition: VmDefinition): Promise<PowerStatus> {
    const observed = await this.#observe(previous, definition);
    const observation = { ...observed, liveness: this.#checkLiveness(previous, definition, observed) };
    const { state, action } = decide(previous, observation);
    this.#power = state;
    this.#stepGuestAgent(state, definition, observation);
    const reported = summarize(state, observation);
    const summary = (reported.state === 'running' && this.#transfer.resumeFailure) || reported;
    const { signs } = observation;
    const bootFailure = summary.state === 'running' && this.#machine.findBootFailure(definition, signs);
    const wasCutOff = this.#isCutOff;
    this.#isCutOff = isGuestFault(summary.reason) && signs !== undefined && cannotReceive(signs);
    const isBack = wasCutOff && !this.#isCutOff;
    const status = this.#updateStatus(bootFailure ? { state: 'failed', ...bootFailure } : summary, isBack);
    // qemu can pause the guest for a live migration at any moment, and then waits for this loop.
    await this.#save(definition, this.#transfer.isActive && !action ? 0 : undefined);
    if (action && state.boot)
      await this.#machine
        .perform(action, state.boot.id, definition, state)
        .catch((error) => log('action failed', { action, error: messageOf(error) }));
    return status;
  }

  get #isCopying(): boolean {
    return Boolean(this.#transfer.isActive || this.#snapshots?.isActive);
  }

  async #observe(power: PowerState, definition: VmDefinition): Promise<PowerObservation> {
    const { boot, bootCount } = power;
    const request = this.#request;
    const usesLauncher = this.#transfer.usesLauncher || this.#snapshots?.usesLauncher;
    // A mirror, a snapshot and the target of a migration need disks of equal size.
    const withoutGrowth = this.#isCopying && { growToGiB: undefined, dataDisks: undefined };
    const qemu = boot && (await this.#machine.observe(boot.id, { ...definition, ...withoutGrowth }));
    // The agent knows of the first boot before the controller does.
    const requireDisk = definition.requireDisk || bootCount > 0;
    const isDiskOpen = qemu !== undefined && qemu.state !== 'exited';
    if (boot && isDiskOpen) this.#isoWatch.observe(boot.id, definition);
    // The target of a live migration must have the same drive as the source.
    const isMovingLive = this.#transfer.isActive && request?.transfer?.mode === 'Live';
    if (boot && !isMovingLive && (qemu?.state === 'running' || qemu?.state === 'paused'))
      await this.#machine.cdrom.updateDrive(boot.id);
    return {
      nowMs: Date.now(),
      request,
      policy: definition,
      launcher: usesLauncher ? 'absent' : this.#machine.launcher.observe(),
      disk: isDiskOpen ? { state: 'ready' } : await this.#ensureDisks(power, { ...definition, requireDisk }),
      qemu,
      signs: boot?.startedAtMs !== undefined && qemu ? await this.#observeSigns(boot.id, qemu) : undefined,
    };
  }

  #stepGuestAgent({ boot }: PowerState, definition: VmDefinition, { qemu }: PowerObservation): void {
    if (!boot) return;
    this.#machine.guestAgentOf(boot.id).step({
      definition,
      isRunning: qemu?.state === 'running',
      resumeCount: this.#machine.qmp.resumeCount,
      isCopying: this.#isCopying,
      nowMs: performance.now(),
    });
  }

  async #ensureDisks(power: PowerState, definition: VmDefinition): Promise<DiskObservation> {
    const request = this.#request;
    const root = this.#disk.ensure(definition, request);
    if (root.state !== 'ready' || request?.state !== 'Running') return root;
    return await this.#machine.cdrom.observeBoot(wantsCdFirst(power, request, definition));
  }

  #checkLiveness(
    { boot }: PowerState,
    definition: VmDefinition,
    observed: PowerObservation,
  ): LivenessResult | undefined {
    const { livenessProbe } = definition;
    if (!boot || !livenessProbe || !this.#canProbe(definition)) return undefined;
    const copies = {
      isTransferring: this.#transfer.isActive === true,
      hasSnapshot: this.#snapshots?.isActive === true,
    };
    return this.#machine.livenessProber.check(
      livenessProbe,
      boot,
      hasExcuse(boot, observed, copies),
      performance.now(),
    );
  }

  #canProbe({ network }: VmDefinition): boolean {
    return !usesTap(network) || this.#hasProbeRules;
  }

  #observeSigns(bootId: number, qemu: QemuObservation): Promise<GuestSigns> {
    const [isTransferring, reportedReason] = [this.#transfer.isActive === true, this.#status?.reason];
    return this.#machine.observeSigns(bootId, { qemu, isTransferring, reportedReason, nowMs: performance.now() });
  }

  /** `isBack` renews `since`, from which the controller counts how long the pod has been unready without a cause. */
  #updateStatus({ state, reason, message, neededGiB }: Summary, isBack = false): PowerStatus {
    const { restart, bootCount, crashCount, lastInterruption, sequence, boot } = this.#power ?? INITIAL_STATE;
    const previous = this.#status;
    const { rootSizeGiB, growthError, dataDiskGrowthError, dataDiskAwaitingBoot } = this.#machine.growthStatus;
    this.#status = {
      protocol: PROTOCOL,
      state,
      reason,
      message: message?.slice(0, MAX_MESSAGE_LENGTH),
      since: previous?.state === state && !isBack ? previous.since : new Date().toISOString(),
      // A controller whose status was restored from a backup learns here which numbers are already used.
      sequence: this.#request ? Math.max(this.#request.sequence, sequence) : 0,
      restart,
      bootCount,
      crashCount,
      lastInterruption,
      configDriveSha256: this.#machine.configDriveSha256 ?? previous?.configDriveSha256,
      rootSizeGiB: rootSizeGiB ?? previous?.rootSizeGiB,
      neededGiB,
      growthError: growthError?.slice(0, MAX_MESSAGE_LENGTH),
      dataDiskGrowthError: dataDiskGrowthError?.slice(0, MAX_MESSAGE_LENGTH),
      dataDiskAwaitingBoot,
      dataDiskFiles: this.#dataFiles.files,
      firmware: this.#machine.firmware ?? previous?.firmware,
      liveBlocker: this.#machine.liveBlocker,
      transfer: this.#transfer.report,
      snapshot: this.#snapshots?.report,
      canProbe: this.#definition && this.#canProbe(this.#definition),
      lastFreeze: settleFreeze(previous?.lastFreeze, this.#power ?? INITIAL_STATE),
      ...(boot && this.#machine.guestAgentOf(boot.id).report),
      cdrom: this.#machine.cdrom.report,
      isFromCd: boot?.isFromCd,
      isRootIso: (this.#isoWatch.isRootIso ?? previous?.isRootIso) || undefined,
    };
    return this.#status;
  }
}
