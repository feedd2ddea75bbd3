/** Observes qemu for the power state machine, and performs its actions. */
import { storageOf } from '../../../core/compute-node/disks/data-disk-kinds.ts';
import type { VmDirectories } from '../../../core/compute-node/pod/layout.ts';
import type { Firmware, NodeReport, PowerStatus, VmDefinition } from '../../../core/compute-node/protocol.ts';
import { type Cause, causeOf } from '../../agent-common/failure.ts';
import { judgeReads } from '../cdrom/boot-medium.ts';
import { Cdrom } from '../cdrom/cdrom.ts';
import { cdromArguments } from '../cdrom/drive.ts';
import { writeConfigDrive } from '../config-drive/write.ts';
import { checkDisk } from '../disk/check.ts';
import { diskField, type PreparedDisk, prepareDataDisk } from '../disk/data-disks.ts';
import { findRootDisk, supportsDirectIo } from '../disk/root-disk.ts';
import type { FreezeMemory } from '../guest-agent/freeze-watch.ts';
import { GuestAgent, type GuestReport } from '../guest-agent/guest-agent.ts';
import { GuestPort, guestAgentArguments } from '../guest-agent/port.ts';
import { SignWatch, type WatchInput } from '../health/sign-watch.ts';
import { readGuestData } from '../inputs.ts';
import { networkArguments, newCard } from '../network/card.ts';
import { type GuestNetwork, openGuestNetwork } from '../network/guest-network.ts';
import type { Action, GuestSigns, PowerState, QemuObservation } from '../power/types.ts';
import { attemptProbe } from '../probe/attempt.ts';
import { attemptLivenessProbe } from '../probe/liveness-attempt.ts';
import { LivenessProber } from '../probe/liveness-prober.ts';
import { Prober } from '../probe/prober.ts';
import {
  configDrivePath,
  controlArguments,
  firmwareOf,
  machineArguments,
  qmpSocket,
  TABLET,
  vncArguments,
  WATCHDOG,
} from './arguments.ts';
import { BootLoaderWatch } from './boot-loader-watch.ts';
import { DataDiskGrowth } from './data-disk-growth.ts';
import { dataDiskArguments, dataDiskOfNode } from './data-disks.ts';
import { diskBusOf } from './disk-devices.ts';
import { prepareFirmware } from './firmware.ts';
import { Launcher } from './launcher.ts';
import { findLiveBlocker } from './live-blocker.ts';
import { hostCpus } from './numa.ts';
import { type BlockDevice, QmpClient } from './qmp.ts';
import { RootGrowth } from './root-growth.ts';
import { SataGrowth } from './sata-growth.ts';
import { diskNodeOf } from './snapshot-nodes.ts';

/** Tells which disks the guest has had, and its boot order. */
type History = Pick<PowerState, 'bootCount' | 'dataDisks' | 'boot'>;

type GrowthStatus = Pick<PowerStatus, 'rootSizeGiB'> & SataGrowth['status'];

const DISK_OPEN_STATUSES = ['prelaunch', 'running', 'io-error'];

export class Machine {
  readonly launcher: Launcher;
  readonly qmp: QmpClient;
  readonly growth: RootGrowth;
  readonly dataDiskGrowth: DataDiskGrowth;
  readonly cdrom: Cdrom;
  readonly prober: Prober;
  readonly livenessProber: LivenessProber;
  /** Of the latest boot that this agent launched. */
  configDriveSha256?: string;
  /** Of the latest qemu process, even if an earlier agent launched it. */
  firmware?: Firmware;
  /** Of the current qemu process. */
  liveBlocker?: PowerStatus['liveBlocker'];
  readonly #directories: VmDirectories;
  readonly #accelerator: NodeReport['accelerator'];
  readonly #bootLoader: BootLoaderWatch;
  readonly #wake: () => void;
  readonly #freezeMemory: FreezeMemory;
  readonly #sataGrowth: SataGrowth;
  /** Of the latest qemu process. */
  #isSata = false;
  #network?: GuestNetwork;
  #guestAgent?: { bootId: number; agent: GuestAgent };
  #signs?: { bootId: number; watch: SignWatch };
  /** Why the agent gave up on the current boot. qemu's own output would not tell. */
  #startFailure?: Cause;

  constructor(
    directories: VmDirectories,
    accelerator: NodeReport['accelerator'],
    wake: () => void,
    freezeMemory: FreezeMemory,
  ) {
    this.#freezeMemory = freezeMemory;
    this.#wake = wake;
    this.launcher = new Launcher(directories.run);
    this.#directories = directories;
    this.#bootLoader = new BootLoaderWatch(directories.run);
    this.#accelerator = accelerator;
    this.qmp = new QmpClient(qmpSocket(directories.run));
    this.growth = new RootGrowth(this.qmp);
    this.dataDiskGrowth = new DataDiskGrowth(this.qmp);
    this.#sataGrowth = new SataGrowth(this.qmp);
    this.cdrom = new Cdrom(directories, this.qmp);
    this.prober = new Prober(directories.run, (probe) => attemptProbe(probe, this.qmp, this.#network?.podAddress));
    this.livenessProber = new LivenessProber((probe) => attemptLivenessProbe(probe, this.qmp, this.#network));
  }

  /** Why a guest that qemu runs has not started its operating system, if that is known. */
  findBootFailure({ memoryMiB }: VmDefinition, signs?: GuestSigns): Cause | undefined {
    return this.#isInFirmware(signs) ? this.#bootLoader.findFailure(memoryMiB) : undefined;
  }

  /** Once an operating system runs, its users can write anything to the console. */
  #isInFirmware(signs: GuestSigns | undefined): boolean {
    return this.firmware === 'UEFI' && signs?.network === 'noDriver';
  }

  get growthStatus(): GrowthStatus {
    return { ...this.growth.status, dataDiskGrowthError: this.dataDiskGrowth.error, ...this.#sataGrowth.status };
  }

  async observeSigns(bootId: number, input: WatchInput): Promise<GuestSigns> {
    if (this.#signs?.bootId !== bootId) this.#signs = { bootId, watch: new SignWatch(this.qmp) };
    const signs = await this.#signs.watch.observe(input);
    const isInUefiShell = this.#isInFirmware(signs) && this.#bootLoader.isInShell();
    const hasCd = this.cdrom.report?.isInserted;
    const hasGivenUp = isInUefiShell || (hasCd && signs.network === 'noDriver' && this.#bootLoader.hasBiosGivenUp());
    const { reads } = this.#signs.watch;
    const medium = hasGivenUp ? 'none' : reads && judgeReads(reads, this.firmware ?? 'BIOS');
    return { ...signs, isInUefiShell, medium, hasCd, isFrozen: this.guestAgentOf(bootId).isStuckFrozen };
  }

  /** `earlier` is what the previous VM agent has reported of this boot. */
  guestAgentOf(bootId: number, earlier?: GuestReport): GuestAgent {
    if (this.#guestAgent?.bootId === bootId) return this.#guestAgent.agent;
    this.#guestAgent?.agent.close();
    const port = new GuestPort(this.#directories.run, this.qmp);
    const flag = this.launcher.freezeFlag(bootId);
    const agent = new GuestAgent({ port, flag, memory: this.#freezeMemory, wake: this.#wake }, earlier);
    this.#guestAgent = { bootId, agent };
    return agent;
  }

  /** Undefined until `openNetwork` has succeeded. */
  get network(): GuestNetwork | undefined {
    return this.#network;
  }

  async openNetwork(definition: VmDefinition): Promise<GuestNetwork> {
    this.#network ??= await openGuestNetwork(definition, this.#directories.run);
    return this.#network;
  }

  async observe(bootId: number, definition: VmDefinition): Promise<QemuObservation> {
    const observed = this.launcher.observeProcess(bootId);
    if (observed.state === 'exited') {
      this.launcher.cleanUpAfter(bootId);
      this.growth.reset();
      this.dataDiskGrowth.reset();
      this.#sataGrowth.reset();
      this.liveBlocker = undefined;
      return { ...observed, cause: this.#startFailure ?? observed.cause };
    }
    if (observed.state === 'queued') return observed;
    if (!this.firmware) {
      const qemuArguments = this.launcher.readArguments(bootId);
      this.firmware = firmwareOf(qemuArguments);
      this.#isSata = diskBusOf(qemuArguments) === 'SATA';
      this.liveBlocker = findLiveBlocker(qemuArguments);
    }
    // QMP is unavailable while qemu starts and exits.
    return this.#queryGuest(bootId, definition).catch(() => ({ state: 'unknown' }));
  }

  async perform(action: Action, bootId: number, definition: VmDefinition, history: History): Promise<void> {
    switch (action) {
      case 'launch':
        return this.#launch(bootId, definition, history);
      case 'start':
        return this.launcher.start(bootId);
      case 'pin':
        return this.#pin(bootId, definition.numa?.pinnedCPUs ?? []);
      case 'resume':
        return this.qmp.execute('cont');
      case 'pressPowerButton':
        return this.qmp.execute('system_powerdown');
      case 'quit':
        this.launcher.cancel(bootId);
        // qemu can exit before it answers. If it does not exit, `kill` follows.
        return this.qmp.execute<void>('quit').catch(() => {});
      case 'kill':
        this.launcher.cancel(bootId);
        return this.launcher.kill(bootId);
    }
  }

  async #queryGuest(bootId: number, definition: VmDefinition): Promise<QemuObservation> {
    const { numa } = definition;
    const { status } = await this.qmp.execute<{ status: string }>('query-status');
    if (status === 'internal-error') return { state: 'broken' };
    // In `prelaunch`, this precedes `cont`, so the guest boots with the whole disk.
    if (DISK_OPEN_STATUSES.includes(status)) await this.#growDisks(definition);
    if (status === 'running') return { state: 'running' };
    if (status === 'prelaunch')
      return { state: numa?.pinnedCPUs && this.launcher.pinResult(bootId) !== 'pinned' ? 'unpinned' : 'prelaunch' };
    if (status !== 'io-error') return { state: 'unknown' };
    const disks = await this.qmp.execute<BlockDevice[]>('query-block');
    const full = disks.find((disk) => disk['io-status'] === 'nospace');
    const node = (full ?? disks.find((disk) => disk['io-status'] === 'failed'))?.inserted?.['node-name'];
    return { state: 'paused', reason: full ? 'NoSpace' : 'IOError', dataDisk: dataDiskOfNode(diskNodeOf(node)) };
  }

  async #growDisks({ growToGiB, dataDisks }: VmDefinition): Promise<void> {
    await this.growth.ensure(this.#isSata ? undefined : growToGiB, Date.now());
    if (dataDisks === undefined) return;
    await (this.#isSata ? this.#sataGrowth.observe(dataDisks) : this.dataDiskGrowth.ensure(dataDisks, Date.now()));
  }

  async #launch(bootId: number, definition: VmDefinition, history: History): Promise<void> {
    this.#startFailure = undefined;
    this.firmware = undefined;
    this.#bootLoader.reset();
    try {
      const { run, state, secret } = this.#directories;
      const cpus = hostCpus(definition);
      const disk = findRootDisk(state);
      if (!disk) throw new Error('The root disk was removed');
      await checkDisk(disk, diskField(undefined), history.bootCount > 0);
      const prepared = await this.prepareDataDisks(definition, history);
      if (definition.diskBus === 'SATA') await this.#sataGrowth.growFiles(definition, disk, prepared);
      const dataDisks = dataDiskArguments(prepared, definition.diskBus);
      const network = await this.openNetwork(definition);
      const configDrive = configDrivePath(run);
      const isWindows = definition.guestOS === 'Windows';
      const drive = { ...readGuestData(secret, definition.sshKeys), network, isWindows };
      this.configDriveSha256 = await writeConfigDrive(configDrive, drive, isWindows ? undefined : definition.diskBus);
      const cdrom = definition.cdrom && { path: this.cdrom.path, bootFirst: history.boot?.isCdFirst };
      const machine = machineArguments({
        definition,
        accelerator: this.#accelerator,
        firmware: await prepareFirmware(definition, disk, this.#directories, cdrom?.path !== undefined),
        disk,
        useDirectIo: supportsDirectIo(disk),
        configDrive,
        networkArguments: networkArguments(
          network.netdev,
          newCard(network.mac, network.mtu, definition.network.model, network.extra),
        ),
      });
      const vnc = this.launcher.hasVnc() ? [...vncArguments(run), ...(isWindows ? [] : ['-device', TABLET])] : [];
      const guestAgent = this.launcher.hasGuestAgentPort() ? guestAgentArguments(run) : [];
      const devices = [...machine, ...dataDisks, ...cdromArguments(cdrom), ...vnc, ...guestAgent, '-global', WATCHDOG];
      this.launcher.queue(bootId, [...devices, ...controlArguments(run)], cpus);
    } catch (error) {
      this.#startFailure = causeOf(error, 'StartFailed');
    }
  }

  async prepareDataDisks({ dataDisks = [] }: VmDefinition, history: History): Promise<PreparedDisk[]> {
    const prepared: PreparedDisk[] = [];
    for (const disk of dataDisks) {
      const wasBooted = history.dataDisks?.includes(storageOf(disk)) === true;
      prepared.push(await prepareDataDisk(disk, this.#directories, wasBooted));
    }
    return prepared;
  }

  async #pin(bootId: number, cpus: readonly number[]): Promise<void> {
    if (this.launcher.pinResult(bootId) === 'failed') {
      this.#startFailure = {
        reason: 'NumaNoFit',
        message: `spec.numa.pinCPUs: the pod may not use all of CPUs ${cpus}`,
      };
      return this.launcher.kill(bootId);
    }
    const vcpus = await this.qmp.execute<{ 'thread-id': number }[]>('query-cpus-fast');
    const threads = vcpus.map((vcpu) => vcpu['thread-id']);
    this.launcher.pin(bootId, threads, cpus);
  }
}
