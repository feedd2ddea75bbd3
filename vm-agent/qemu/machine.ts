/** Observes qemu for the power state machine, and performs its actions. */
import { join } from 'node:path';
import type { VmDirectories } from '../../core/compute-node/pod/layout.ts';
import type { NodeReport, VmDefinition } from '../../core/compute-node/protocol.ts';
import { writeConfigDrive } from '../config-drive/write.ts';
import { findRootDisk, supportsDirectIo } from '../disk/root-disk.ts';
import { type Cause, causeOf } from '../failure.ts';
import { readGuestData } from '../inputs.ts';
import { type GuestNetwork, openGuestNetwork } from '../network/guest-network.ts';
import type { Action, QemuObservation } from '../power/types.ts';
import { controlArguments, machineArguments, qmpSocket } from './arguments.ts';
import { Launcher } from './launcher.ts';
import { hostCpus } from './numa.ts';
import { QmpClient } from './qmp.ts';

export class Machine {
  readonly launcher: Launcher;
  /** Of the latest boot that this agent launched. */
  configDriveSha256?: string;
  readonly #directories: VmDirectories;
  readonly #accelerator: NodeReport['accelerator'];
  readonly #qmp: QmpClient;
  #network?: GuestNetwork;
  /** Why the agent gave up on the current boot. qemu's own output would not tell. */
  #startFailure?: Cause;

  constructor(directories: VmDirectories, accelerator: NodeReport['accelerator']) {
    this.launcher = new Launcher(directories.run);
    this.#directories = directories;
    this.#accelerator = accelerator;
    this.#qmp = new QmpClient(qmpSocket(directories.run));
  }

  async openNetwork(definition: VmDefinition): Promise<GuestNetwork> {
    this.#network ??= await openGuestNetwork(definition, this.#directories.run);
    return this.#network;
  }

  async observe(bootId: number, definition: VmDefinition): Promise<QemuObservation> {
    const observed = this.launcher.observeProcess(bootId);
    if (observed.state === 'exited') return { ...observed, cause: this.#startFailure ?? observed.cause };
    if (observed.state === 'queued') return observed;
    // QMP is unavailable while qemu starts and exits.
    return this.#queryGuest(bootId, definition).catch(() => ({ state: 'unknown' }));
  }

  async perform(action: Action, bootId: number, definition: VmDefinition): Promise<void> {
    switch (action) {
      case 'launch':
        return this.#launch(bootId, definition);
      case 'start':
        return this.launcher.start(bootId);
      case 'pin':
        return this.#pin(bootId, definition.numa?.pinnedCPUs ?? []);
      case 'resume':
        return this.#qmp.execute('cont');
      case 'pressPowerButton':
        return this.#qmp.execute('system_powerdown');
      case 'quit':
        this.launcher.cancel(bootId);
        // qemu can exit before it answers. If it does not exit, `kill` follows.
        return this.#qmp.execute<void>('quit').catch(() => {});
      case 'kill':
        this.launcher.cancel(bootId);
        return this.launcher.kill(bootId);
    }
  }

  async #queryGuest(bootId: number, { numa }: VmDefinition): Promise<QemuObservation> {
    const { status } = await this.#qmp.execute<{ status: string }>('query-status');
    if (status === 'running') return { state: 'running' };
    if (status === 'internal-error') return { state: 'broken' };
    if (status === 'prelaunch')
      return { state: numa?.pinnedCPUs && this.launcher.pinResult(bootId) !== 'pinned' ? 'unpinned' : 'prelaunch' };
    if (status !== 'io-error') return { state: 'unknown' };
    const disks = await this.#qmp.execute<{ 'io-status'?: string }[]>('query-block');
    return { state: 'paused', reason: disks.some((disk) => disk['io-status'] === 'nospace') ? 'NoSpace' : 'IOError' };
  }

  async #launch(bootId: number, definition: VmDefinition): Promise<void> {
    this.#startFailure = undefined;
    try {
      const { run, state, secret } = this.#directories;
      const cpus = hostCpus(definition);
      const disk = findRootDisk(state);
      if (!disk) throw new Error('The root disk was removed');
      const network = await this.openNetwork(definition);
      const configDrive = join(run, 'config-drive.img');
      this.configDriveSha256 = await writeConfigDrive(configDrive, { ...readGuestData(secret), network });
      const machine = machineArguments({
        definition,
        accelerator: this.#accelerator,
        disk,
        useDirectIo: supportsDirectIo(disk),
        configDrive,
        networkArguments: network.qemuArguments,
      });
      this.launcher.queue(bootId, [...machine, ...controlArguments(run)], cpus);
    } catch (error) {
      this.#startFailure = causeOf(error, 'StartFailed');
    }
  }

  async #pin(bootId: number, cpus: readonly number[]): Promise<void> {
    if (this.launcher.pinResult(bootId) === 'failed') {
      this.#startFailure = {
        reason: 'NumaNoFit',
        message: `spec.numa.pinCPUs: the pod may not use all of CPUs ${cpus}`,
      };
      return this.launcher.kill(bootId);
    }
    const vcpus = await this.#qmp.execute<{ 'thread-id': number }[]>('query-cpus-fast');
    const threads = vcpus.map((vcpu) => vcpu['thread-id']);
    this.launcher.pin(bootId, threads, cpus);
  }
}
