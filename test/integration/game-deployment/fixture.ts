/**
 * Runs the whole product on real servers, once per test file: devstack, one controller process and a hook target. Each
 * test gets its own namespace, so tests can run concurrently.
 */
import { execFile, spawn } from 'node:child_process';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Client, Connection } from '@temporalio/client';
import { childEnvironment } from '../../../devstack/child-environment.ts';
import type { ComponentName } from '../../../devstack/servers.ts';
import { type Devstack, startDevstack } from '../../../devstack/stack.ts';
import type { SentCommand } from '../../support/audit/sent-commands.ts';
import { type ControllerProcess, startController } from '../../support/faults/process.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { GameNamespace } from './game-namespace.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');

/** Runs only pods that set it as `nodeName`, so a test can stop this node without affecting concurrent tests. */
export const CORDONED_NODE = 'node-4';

export interface ExecResult {
  stdout: string;
  stderr: string;
  code: number;
}

/** Test functions by title. */
export type WorkloadScenarios = Record<string, (fixture: GameFixture) => Promise<void>>;

export class GameFixture {
  readonly stack: Devstack;
  readonly target: HookTarget;
  readonly temporalClient: Client;
  /** Commands sent to workflows, for the audit log checker. */
  readonly sentCommands: SentCommand[] = [];
  #controller: ControllerProcess | undefined;
  #replacing: Promise<void> | undefined;
  #namespaceCount = 0;

  private constructor(stack: Devstack, target: HookTarget, temporalClient: Client) {
    this.stack = stack;
    this.target = target;
    this.temporalClient = temporalClient;
  }

  static async open(extras: ComponentName[] = []): Promise<GameFixture> {
    const fixture = await GameFixture.install(extras);
    try {
      await fixture.startController();
      return fixture;
    } catch (error) {
      await fixture.close();
      throw error;
    }
  }

  /** Starts everything except the controller, so a test can prepare the cluster first. */
  static async install(extras: ComponentName[] = []): Promise<GameFixture> {
    const components = [
      'kube-apiserver',
      'kube-controller-manager',
      'kube-scheduler',
      'kwok',
      'temporal',
      ...extras,
    ] as const;
    const [stack, target] = await Promise.all([startDevstack({ components, nodes: 4 }), HookTarget.open()]);
    try {
      const address = stack.env.TEMPORAL_ADDRESS ?? '';
      await runOrThrow(process.execPath, ['cli/main.ts', 'install', '--temporal-address', address], envOf(stack));
      await runOrThrow(stack.binaries.kubectl, ['cordon', CORDONED_NODE], envOf(stack));
      const client = new Client({ connection: await Connection.connect({ address }) });
      return new GameFixture(stack, target, client);
    } catch (error) {
      await Promise.all([stack.stop(), target.close()]);
      throw error;
    }
  }

  /** Pass a `kubeconfig` to run the controller with restricted RBAC permissions. */
  async startController(kubeconfig = this.stack.kubeconfig): Promise<void> {
    this.#controller = await startController(await controllerOptions(this.stack, kubeconfig));
  }

  /** Kills the controller with SIGKILL and starts a new one. Concurrent calls share one replacement. */
  replaceController(): Promise<void> {
    this.#replacing ??= this.#replace().finally(() => {
      this.#replacing = undefined;
    });
    return this.#replacing;
  }

  async #replace(): Promise<void> {
    await this.#controller?.kill();
    await this.startController();
  }

  async stopController(): Promise<void> {
    await this.#controller?.stop();
    this.#controller = undefined;
  }

  async close(): Promise<void> {
    await this.stopController();
    await this.temporalClient.connection.close();
    await this.target.close();
    await this.stack.stop();
  }

  /** Creates a uniquely named namespace that is ready for pods. */
  async namespace(prefix: string): Promise<GameNamespace> {
    this.#namespaceCount += 1;
    const namespace = new GameNamespace(this, `${prefix}-${this.#namespaceCount}`);
    await namespace.create();
    return namespace;
  }

  kubectl(args: readonly string[], input?: string): Promise<ExecResult> {
    return run(this.stack.binaries.kubectl, args, envOf(this.stack), input);
  }

  /** Runs kubectl and collects its output until `end` is called. */
  follow(args: readonly string[]): { lines: string[]; end: () => void } {
    const child = spawn(this.stack.binaries.kubectl, args, {
      env: envOf(this.stack),
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const lines: string[] = [];
    createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
    return { lines, end: () => child.kill() };
  }

  /** Calls `send` and records the command with its start and end times. `workload` is `<namespace>/<name>`. */
  async recordCommand<T>(command: Pick<SentCommand, 'workload' | 'verb' | 'pod'>, send: () => Promise<T>): Promise<T> {
    const sent = { ...command, fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY };
    this.sentCommands.push(sent);
    const response = await send();
    sent.toMs = Date.now();
    return response;
  }

  /** Runs the holdfast CLI. Every call is recorded in `sentCommands`, including read-only ones. */
  holdfast(args: readonly string[]): Promise<ExecResult> {
    const [verb = '', object = ''] = args;
    const option = (name: string) => args[args.indexOf(name) + 1];
    const workload = `${option('-n')}/${object.slice(object.indexOf('/') + 1)}`;
    const pod = args.includes('--pod') ? option('--pod') : undefined;
    return this.recordCommand({ workload, verb, pod }, () =>
      run(process.execPath, ['cli/main.ts', ...args], envOf(this.stack)),
    );
  }

  /** Runs the stock Temporal CLI. */
  temporal(args: readonly string[]): Promise<ExecResult> {
    return run(this.stack.binaries.temporal, args, envOf(this.stack));
  }
}

const envOf = ({ env, kubeconfig }: Devstack): NodeJS.ProcessEnv =>
  childEnvironment({ ...env, KUBECONFIG: kubeconfig, TEMPORAL_CLI_SHOW_STACKS: '0' });

async function controllerOptions(stack: Devstack, kubeconfig: string) {
  const listen = `127.0.0.1:${await freePort()}`;
  return {
    command: process.execPath,
    args: ['cli/main.ts', 'controller', '--listen', listen, '--log-level', 'warn'],
    env: { ...stack.env, KUBECONFIG: kubeconfig },
    cwd: ROOT,
    readyUrl: `http://${listen}/readyz`,
  };
}

function freePort(): Promise<number> {
  const { promise, resolve } = Promise.withResolvers<number>();
  const server = createServer().listen(0, '127.0.0.1', () => {
    const address = server.address();
    server.close(() => resolve(typeof address === 'object' && address !== null ? address.port : 0));
  });
  return promise;
}

function run(command: string, args: readonly string[], env: NodeJS.ProcessEnv, input?: string): Promise<ExecResult> {
  const { promise, resolve } = Promise.withResolvers<ExecResult>();
  const options = { env, cwd: ROOT, maxBuffer: 1 << 26 };
  const child = execFile(command, [...args], options, (error, stdout, stderr) => {
    const code = error === null ? 0 : typeof error.code === 'number' ? error.code : 1;
    resolve({ stdout, stderr, code });
  });
  child.stdin?.end(input ?? '');
  return promise;
}

/** @throws Error with the command's output if it fails. */
async function runOrThrow(command: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  const { code, stdout, stderr } = await run(command, args, env);
  if (code !== 0) throw new Error(`${args.join(' ')} exited with ${code}: ${stdout}${stderr}`);
}
