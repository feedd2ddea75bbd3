/** A real API server, Temporal server and HTTP hook target, with a hook worker that tests can kill. */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Client, Connection, type WorkflowHandle, type WorkflowHandleWithSignaledRunId } from '@temporalio/client';
import { DefaultLogger, NativeConnection, Runtime, Worker, type WorkflowBundleOption } from '@temporalio/worker';
import type { Wake } from '../../../core/rollout/messages.ts';
import type { HookRun, HookRunSpec } from '../../../crds/hook-run.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { childEnvironment } from '../../../tools/devstack/child-environment.ts';
import type { ComponentName } from '../../../tools/devstack/servers.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import type { hookRun } from '../../../workflows/hooks/hook-run.ts';
import { HOOK_RUN_WORKFLOW, type HookRunInput, hookRunStart } from '../../../workflows/hooks/start.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import { wake } from '../../../workflows/messages.ts';
import { FORMAT_MEMO } from '../../../workflows/old-formats.ts';
import { WORKFLOW_QUEUE } from '../../../workflows/queues.ts';
import { saveHistory } from '../../replay/save-history.ts';
import { eventually } from '../../support/eventually.ts';
import { TEST_IDENTITY } from '../../support/temporal.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';
import { bundleOnce } from '../../support/workflow-bundles.ts';
import { NO_OP_SINKS } from '../../support/workflow-sinks.ts';
import { fakeRollout } from './fake-rollout.ts';
import { HookTarget } from './hook-target.ts';

const ENTRY = fileURLToPath(new URL('./fake-rollout.ts', import.meta.url));
const WORKER = fileURLToPath(new URL('hook-worker.ts', import.meta.url));
const HOOK_RUNS = `/apis/tkex.tencent.com/v1alpha1/namespaces/${NAMESPACE}/hookruns`;
const execute = promisify(execFile);

export type HookRunHandle = WorkflowHandle<typeof hookRun>;
export type SignaledHookRun = WorkflowHandleWithSignaledRunId<typeof hookRun>;

export class HookFixture {
  readonly stack: Devstack;
  readonly target: HookTarget;
  readonly client: Client;
  readonly #connections: { close(): Promise<void> }[];
  readonly #bundle: WorkflowBundleOption;
  readonly #worker: Worker;
  readonly #running: Promise<void>;
  /** The stdout and stderr of the hook workers. */
  readonly workerOutput: string[] = [];
  #hookWorker: ChildProcess | undefined;

  private constructor(parts: {
    stack: Devstack;
    target: HookTarget;
    client: Client;
    connections: { close(): Promise<void> }[];
    bundle: WorkflowBundleOption;
    worker: Worker;
  }) {
    this.stack = parts.stack;
    this.target = parts.target;
    this.client = parts.client;
    this.#connections = parts.connections;
    this.#bundle = parts.bundle;
    this.#worker = parts.worker;
    this.#running = parts.worker.run();
  }

  static async open(components: ComponentName[] = []): Promise<HookFixture> {
    Runtime.install({ logger: new DefaultLogger('ERROR') });
    const [stack, bundle, target] = await Promise.all([
      startTestCluster(['temporal', ...components]),
      bundleOnce(ENTRY),
      HookTarget.open(),
    ]);
    const address = stack.env.TEMPORAL_ADDRESS;
    const [connection, native] = await Promise.all([
      Connection.connect({ address }),
      NativeConnection.connect({ address }),
    ]);
    const worker = await Worker.create({
      ...{ connection: native, identity: TEST_IDENTITY },
      ...{ workflowBundle: bundle, sinks: NO_OP_SINKS, taskQueue: WORKFLOW_QUEUE, enableStackTraceQueries: false },
    });
    const client = new Client({ connection, identity: TEST_IDENTITY });
    const fixture = new HookFixture({ stack, target, client, connections: [connection, native], bundle, worker });
    await fixture.startHookWorker();
    return fixture;
  }

  async close(): Promise<void> {
    this.#worker.shutdown();
    await this.#running;
    await this.stopHookWorker('SIGTERM');
    for (const connection of this.#connections) await connection.close();
    await this.target.close();
    await this.stack.stop();
  }

  async kubectl(...args: string[]): Promise<string> {
    return (await execute(this.stack.binaries.kubectl, ['--kubeconfig', this.stack.kubeconfig, ...args])).stdout;
  }

  async temporal(...args: string[]): Promise<string> {
    const all = [...args, '--address', this.stack.env.TEMPORAL_ADDRESS ?? ''];
    const env = childEnvironment(this.stack.env);
    return (await execute(this.stack.binaries.temporal, all, { env, maxBuffer: 1 << 26 })).stdout;
  }

  async startHookWorker(): Promise<void> {
    const env = childEnvironment(this.stack.env);
    const child = spawn(process.execPath, [WORKER], { env, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const output of [child.stdout, child.stderr])
      output.on('data', (text) => this.workerOutput.push(String(text)));
    child.stderr.pipe(process.stderr);
    await once(child.stdout, 'data');
    this.#hookWorker = child;
  }

  async stopHookWorker(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = this.#hookWorker;
    this.#hookWorker = undefined;
    if (child === undefined || child.exitCode !== null) return;
    child.kill(signal);
    await once(child, 'exit');
  }

  /** Creates a HookRun and starts its workflow, as the controller would. */
  async start(
    name: string,
    spec: HookRunSpec,
    labels: Record<string, string> = {},
    input: Partial<HookRunInput> = {},
  ): Promise<SignaledHookRun> {
    await this.create(name, spec, labels);
    return this.wake(name, 'added', undefined, input);
  }

  async create(name: string, spec: HookRunSpec, labels: Record<string, string> = {}): Promise<void> {
    const ownerReferences = [
      { apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'GameDeployment', name: 'lobby', uid: 'w', controller: true },
    ];
    const { status, body } = await this.stack.api('POST', HOOK_RUNS, {
      ...{ apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookRun' },
      ...{ metadata: { name, namespace: NAMESPACE, labels, ownerReferences }, spec },
    });
    if (status !== 201) throw new Error(`HookRun ${name} was not created: ${status} ${JSON.stringify(body)}`);
  }

  /** Sends a reconcile request with signal-with-start, as a watcher does. */
  async wake(
    name: string,
    reason: string,
    known?: KubernetesObject,
    input: Partial<HookRunInput> = {},
  ): Promise<SignaledHookRun> {
    const { metadata } = known ?? (await this.read(name));
    const { uid = '', generation } = metadata;
    const start = hookRunStart({ namespace: NAMESPACE, name, uid, generation, ...input });
    return this.client.workflow.signalWithStart<typeof hookRun, [Wake]>(HOOK_RUN_WORKFLOW, {
      ...start,
      memo: FORMAT_MEMO,
      signal: wake,
      signalArgs: [{ uid, generation, reason }],
    });
  }

  async read(name: string): Promise<HookRun> {
    const { status, body } = await this.stack.api('GET', `${HOOK_RUNS}/${name}`);
    if (status !== 200) throw new Error(`HookRun ${name}: ${status}`);
    return body as HookRun;
  }

  /** Waits until the HookRun satisfies `until`. */
  waitFor(name: string, description: string, until: (run: HookRun) => boolean): Promise<HookRun> {
    return eventually(`HookRun ${name} ${description}`, () => this.read(name), { until });
  }

  async startRollout(): Promise<WorkflowHandle<typeof fakeRollout>> {
    const workflowId = rolloutId({ kind: 'GameDeployment', namespace: NAMESPACE, name: 'lobby' });
    return this.client.workflow.start(fakeRollout, { workflowId, taskQueue: WORKFLOW_QUEUE });
  }

  /** Returns the run ids of the continue-as-new chain, oldest first. */
  async runIdsOf({ workflowId, signaledRunId }: SignaledHookRun): Promise<string[]> {
    const ids: string[] = [];
    for (let runId: string | undefined = signaledRunId; runId;) {
      ids.push(runId);
      const { events } = await this.client.workflow.getHandle(workflowId, runId).fetchHistory();
      runId = events?.at(-1)?.workflowExecutionContinuedAsNewEventAttributes?.newExecutionRunId ?? undefined;
    }
    return ids;
  }

  /**
   * Replays a run against the current code and returns its event count. Saves the history if EXPORT_HISTORIES is set.
   */
  async replay({ workflowId }: HookRunHandle, runId?: string): Promise<number> {
    const history = await this.client.workflow.getHandle(workflowId, runId).fetchHistory();
    await Worker.runReplayHistory({ workflowBundle: this.#bundle, sinks: NO_OP_SINKS }, history, workflowId);
    if (process.env.EXPORT_HISTORIES !== undefined) await this.#export(workflowId, runId);
    return history.events?.length ?? 0;
  }

  async #export(workflowId: string, runId?: string): Promise<void> {
    const run = runId === undefined ? [] : ['--run-id', runId];
    const json = await this.temporal('workflow', 'show', '--workflow-id', workflowId, ...run, '--output', 'json');
    saveHistory(`hook-run-${workflowId.split('/').at(-1)}`, json);
  }
}
