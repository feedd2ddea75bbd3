/** A ComputeNode that runs the test guest, in the default namespace of a devstack with real nodes. */

import { join } from 'node:path';
import type { Client } from '@temporalio/client';
import type {
  MigrationCommandInput,
  MigrationCommandName,
  PowerCommandResult,
} from '../../../core/compute-node/commands.ts';
import { AGENT_CONTAINER, VM_CONTAINER } from '../../../core/compute-node/names.ts';
import { CONSOLE_LOG_EXEC } from '../../../core/compute-node/pod/console.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { COMPUTE_API_VERSION, COMPUTE_NODE } from '../../../crds/api.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeStatus, VmPhase } from '../../../crds/compute/compute-node-status.ts';
import type { Migration, MigrationPhase } from '../../../crds/compute/migration.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { computeNodeId } from '../../../workflows/ids.ts';
import type { ApiCall } from '../api.ts';
import { type ContainerProcess, findContainerProcess } from '../real-nodes/processes.ts';
import { run } from '../run.ts';
import type { Devstack } from '../stack.ts';
import { StopWaitingError, waitFor } from '../wait.ts';
import { GUEST_MEMORY_MIB, type GuestEndpoint, runInGuest } from './guest.ts';
import { VM_IMAGES } from './images.ts';

const COLLECTION = `/apis/${COMPUTE_API_VERSION}/namespaces/default/${COMPUTE_NODE.plural}`;
/** The limit leaves room for an emulated node. */
const WAIT = { intervalMs: 250, timeoutMs: 600_000 };
const CONSOLE_CHARACTERS = 4_000;

/** Leaves to Holdfast the two settings that `guestManifest` names. */
export const NO_SETTINGS = { root: { storage: undefined }, network: { mode: undefined } };

/**
 * The fields of `spec` replace those of a minimal VM. Unless they say otherwise, its disk is node-local and its guest has the
 * pod's address, because most tests look at both from outside, and the devstack's volumes are not reused.
 */
export const guestManifest = (name: string, spec: object = {}): object => ({
  apiVersion: COMPUTE_API_VERSION,
  kind: COMPUTE_NODE.kind,
  metadata: { name },
  spec: {
    image: { containerDisk: VM_IMAGES.guest },
    resources: { vcpus: 1, memoryMiB: GUEST_MEMORY_MIB },
    ...spec,
    root: { storage: 'NodeLocal', ...fieldsOf(fieldsOf(spec).root) },
    network: { mode: 'Bridge', ...fieldsOf(fieldsOf(spec).network) },
  },
});

/** The guest behind a pod or Service address. */
export const clusterEndpoint = ({ dir }: Devstack, host: string): GuestEndpoint => ({
  host,
  enter: [join(dir, 'bin', 'in-cluster')],
});

export class GuestVm {
  readonly name: string;
  readonly #stack: Devstack;
  readonly #path: string;

  constructor(stack: Devstack, name: string) {
    this.name = name;
    this.#stack = stack;
    this.#path = `${COLLECTION}/${name}`;
  }

  static async create(stack: Devstack, name: string, spec?: object): Promise<GuestVm> {
    const vm = new GuestVm(stack, name);
    await vm.#request('POST', COLLECTION, guestManifest(name, spec));
    return vm;
  }

  get workflowId(): string {
    return computeNodeId({ namespace: 'default', name: this.name });
  }

  async exists(): Promise<boolean> {
    return (await this.#stack.api('GET', this.#path)).status !== 404;
  }

  async status(): Promise<ComputeNodeStatus> {
    return (await this.#request<ComputeNode>('GET', this.#path)).status ?? {};
  }

  async pod(): Promise<Pod> {
    return this.#request('GET', `/api/v1/namespaces/default/pods/${(await this.status()).podName}`);
  }

  async qemu(): Promise<ContainerProcess> {
    return findContainerProcess(await this.pod(), VM_CONTAINER, /qemu-system/);
  }

  async agent(): Promise<ContainerProcess> {
    return findContainerProcess(await this.pod(), AGENT_CONTAINER, /node$/);
  }

  async patchSpec(spec: object): Promise<void> {
    await this.#request('PATCH', this.#path, { spec });
  }

  /** Returns when the ComputeNode is gone. */
  async delete(): Promise<void> {
    await this.#request('DELETE', this.#path);
    const isGone = async () => !(await this.exists());
    await waitFor(isGone, { what: `deletion of ${this.name}`, ...WAIT });
  }

  async endpoint(): Promise<GuestEndpoint> {
    const { address } = await this.status();
    if (address === undefined) throw new Error(`${this.name} has no address`);
    return clusterEndpoint(this.#stack, address);
  }

  /** Runs a shell script in the guest. */
  async run(script: string, timeoutSeconds?: number): Promise<string> {
    return runInGuest(await this.endpoint(), script, timeoutSeconds);
  }

  /** The guest kernel's boot ID. */
  bootId(timeoutSeconds?: number): Promise<string> {
    return this.run('cat /proc/sys/kernel/random/boot_id', timeoutSeconds);
  }

  waitForPhase(phase: VmPhase): Promise<ComputeNodeStatus> {
    return waitFor(() => this.#requirePhase(phase), { what: `phase ${phase} of ${this.name}`, ...WAIT });
  }

  /** Waits until the VM is Running and the guest responds with a boot ID other than `previous`, and returns that ID. */
  waitForBoot(previous?: string): Promise<string> {
    const check = async (): Promise<string | false> => {
      await this.#requirePhase('Running');
      const bootId = await this.bootId(15);
      return bootId !== previous && bootId;
    };
    return waitFor(check, { what: `a boot of ${this.name}`, ...WAIT }).catch(async (cause: Error) => {
      // Only the console tells a guest that hangs from one whose network is broken.
      const output = await this.#readConsole().catch(String);
      throw new Error(`${cause.message}\nThe end of its console:\n${output.slice(-CONSOLE_CHARACTERS)}`, { cause });
    });
  }

  /** Sends the update `migrate`, and returns the sequence of the move. @throws Error if it is refused. */
  migrate(temporal: Client, input: MigrationCommandInput = {}): Promise<number> {
    return this.#command(temporal, 'migrate', input);
  }

  abortMigration(temporal: Client, input: MigrationCommandInput = {}): Promise<number> {
    return this.#command(temporal, 'abortMigration', input);
  }

  /** Waits until move `sequence` has reached one of `phases`. @throws Error if it ends without that. */
  waitForMigration(sequence: number, phases: readonly MigrationPhase[] = ['Completed']): Promise<Migration> {
    const check = async (): Promise<Migration> => {
      const { migration } = await this.status();
      const seen = JSON.stringify(migration);
      if (migration?.sequence !== sequence) throw new Error(seen);
      if (migration.transitions.some(({ phase }) => phases.includes(phase))) return migration;
      const hasEnded = migration.phase === 'Completed' || migration.phase === 'Failed';
      throw hasEnded ? new StopWaitingError(`the move of ${this.name} has ended: ${seen}`) : new Error(seen);
    };
    return waitFor(check, { what: `phase ${phases.join(' or ')} of move ${sequence} of ${this.name}`, ...WAIT });
  }

  async #command(temporal: Client, name: MigrationCommandName, input: MigrationCommandInput): Promise<number> {
    const workflow = temporal.workflow.getHandle(this.workflowId);
    const result = await workflow.executeUpdate<PowerCommandResult, [MigrationCommandInput]>(name, { args: [input] });
    if (!result.accepted) throw new Error(result.message);
    return result.sequence;
  }

  async #readConsole(): Promise<string> {
    const { dir, kubeconfig } = this.#stack;
    const { container, command } = CONSOLE_LOG_EXEC;
    const exec = ['exec', (await this.pod()).metadata.name, '--namespace=default', `--container=${container}`];
    return run(join(dir, 'bin', 'kubectl'), [`--kubeconfig=${kubeconfig}`, ...exec, '--', ...command]);
  }

  async #requirePhase(phase: VmPhase): Promise<ComputeNodeStatus> {
    const status = await this.status();
    if (status.phase !== phase) throw new Error(`${status.phase} (${status.reason}): ${status.message}`);
    return status;
  }

  async #request<T>(...args: Parameters<ApiCall>): Promise<T> {
    const { status, body } = await this.#stack.api(...args);
    if (status >= 300) throw new Error(`${args[0]} ${args[1]}: ${JSON.stringify(body)}`);
    return body as T;
  }
}
