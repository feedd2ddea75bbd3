/** A Temporal server and workers with mocked activities, shared by the rollout workflow tests. */
import { fileURLToPath } from 'node:url';
import type { WorkflowHandle } from '@temporalio/client';
import { DefaultLogger, Runtime, Worker, type WorkflowBundleOption } from '@temporalio/worker';
import type { NewPodsActivities } from '../../../activities/deployment/types.ts';
import type {
  CloseRolloutRequest,
  RolloutActivities,
  StartRolloutRequest,
  StepHookRequest,
} from '../../../activities/rollout/types.ts';
import { createSignalActivities } from '../../../activities/signal-workflow.ts';
import { summarizeRollout } from '../../../core/rollout/change.ts';
import { toPodChange } from '../../../core/rollout/pod-changes.ts';
import type { CommandInput, RolloutCommand, Step } from '../../../core/rollout/types.ts';
import { createSignalSender } from '../../../workers/temporal/task-workers.ts';
import { rolloutId, workloadId } from '../../../workflows/ids.ts';
import { FORMAT_MEMO } from '../../../workflows/old-formats.ts';
import { MOVE_QUEUE, WORKFLOW_QUEUE } from '../../../workflows/queues.ts';
import { type RolloutReport, rolloutState } from '../../../workflows/rollout/query.ts';
import type { rollout } from '../../../workflows/rollout/rollout.ts';
import { rolloutArgs } from '../../../workflows/rollout/start.ts';
import { saveHistory } from '../../replay/save-history.ts';
import { eventually } from '../../support/eventually.ts';
import { startTemporal, TEST_IDENTITY, type TemporalServer } from '../../support/temporal.ts';
import { bundleOnce } from '../../support/workflow-bundles.ts';
import { NO_OP_SINKS } from '../../support/workflow-sinks.ts';
import { type FakeWorkloadArgs, fakeWorkload, receivedQuery } from './fake-workload.ts';

/** Runs whose histories every later release must replay. Regenerate them with EXPORT_HISTORIES=1. */
const SAVED_HISTORIES: ReadonlySet<string> = new Set([
  'canary',
  'paused',
  'cancel',
  'revise',
  'twice',
  'alone',
  'full',
]);
const ENTRY = fileURLToPath(new URL('./fake-workload.ts', import.meta.url));

type RolloutHandle = WorkflowHandle<typeof rollout>;

export class RolloutFixture {
  readonly created: StepHookRequest[] = [];
  readonly terminated: string[] = [];
  readonly closed: CloseRolloutRequest[] = [];
  /** The mock implementation of `createStepHookRun`. Tests may replace it. */
  createHookRun: RolloutActivities['createStepHookRun'] = async ({ stepIndex, attempt }) => ({
    hookRun: `run-${stepIndex}-${attempt}`,
  });
  readonly #server: TemporalServer;
  readonly #bundle: WorkflowBundleOption;
  #workers: { worker: Worker; ended: Promise<void> }[] = [];

  private constructor(server: TemporalServer, bundle: WorkflowBundleOption) {
    this.#server = server;
    this.#bundle = bundle;
  }

  static async open(): Promise<RolloutFixture> {
    Runtime.install({ logger: new DefaultLogger('ERROR') });
    const [server, bundle] = await Promise.all([startTemporal(), bundleOnce(ENTRY)]);
    const fixture = new RolloutFixture(server, bundle);
    await fixture.startWorkers();
    return fixture;
  }

  get client() {
    return this.#server.client;
  }

  /** Runs the `temporal` CLI. */
  cli(...args: string[]): Promise<string> {
    return this.#server.cli(...args);
  }

  async startWorkers(): Promise<void> {
    const shared = { connection: this.#server.native, identity: TEST_IDENTITY };
    const activities: Pick<
      RolloutActivities,
      'createStepHookRun' | 'cancelStepHookRun' | 'closeRollout' | 'readEvidence'
    > = {
      createStepHookRun: (request) => {
        this.created.push(request);
        return this.createHookRun(request);
      },
      cancelStepHookRun: async ({ hookRun }) => void this.terminated.push(hookRun),
      readEvidence: async () => ({}),
      closeRollout: async (request) => void this.closed.push(request),
    };
    const signals = createSignalActivities({ messenger: createSignalSender(this.client) });
    const listNewPods: NewPodsActivities['listNewPods'] = async ({ step, since }) => ({
      pods: toPodChange(step, 'created', []),
      cursor: since,
    });
    const localActivities = {
      listNewPods,
      closeRollout: activities.closeRollout,
      verifySender: async () => false,
      ...signals,
    };
    const bundle = { workflowBundle: this.#bundle, activities: localActivities, enableStackTraceQueries: false };
    const workflows = { ...shared, ...bundle, sinks: NO_OP_SINKS, taskQueue: WORKFLOW_QUEUE };
    for (const options of [workflows, { ...shared, activities, taskQueue: MOVE_QUEUE }]) {
      const worker = await Worker.create(options);
      this.#workers.push({ worker, ended: worker.run() });
    }
  }

  /** Workflows make no progress until `startWorkers`. The new workers rebuild their state from history. */
  async stopWorkers(): Promise<void> {
    for (const { worker } of this.#workers) worker.shutdown();
    await Promise.all(this.#workers.map(({ ended }) => ended));
    this.#workers = [];
  }

  async restartServer(): Promise<void> {
    await this.#server.stack.process('temporal').restart('SIGKILL');
    await eventually('the server is healthy', () => this.#server.cli('operator', 'cluster', 'health'), {
      until: (text) => text.includes('SERVING'),
    });
  }

  async close(): Promise<void> {
    await this.stopWorkers();
    await this.#server.stop();
  }

  /** Starts a rollout and, unless `alone` is set, its fake workload. */
  async start(
    name: string,
    steps: Step[],
    options: Partial<StartRolloutRequest> & { alone?: boolean } = {},
  ): Promise<TestRollout> {
    const { alone = false, ...request } = options;
    const key = { kind: 'GameDeployment' as const, namespace: 'default', name };
    const args = rolloutArgs({
      ...{
        key,
        uid: `uid-${name}`,
        number: 1,
        fromRevision: `${name}-old`,
        toRevision: `${name}-new`,
        rolledBack: false,
      },
      spec: { steps, stepsHash: JSON.stringify(steps), pausedByUser: false },
      ...request,
    });
    const testRollout = new TestRollout(
      this,
      this.client.workflow.getHandle<typeof rollout>(rolloutId(key)),
      workloadId(key),
    );
    if (!alone) await testRollout.startWorkload();
    await this.client.workflow.start<typeof rollout>('rollout', {
      ...{ workflowId: rolloutId(key), taskQueue: WORKFLOW_QUEUE, args: [args], memo: { number: 1, ...FORMAT_MEMO } },
      ...{ workflowIdConflictPolicy: 'FAIL', staticSummary: summarizeRollout(args.start) },
    });
    return testRollout;
  }

  /** Replays the run against the current code. Saves the history if EXPORT_HISTORIES is set. */
  async replay(testRollout: TestRollout, name = testRollout.name): Promise<void> {
    const history = await testRollout.handle.fetchHistory();
    await Worker.runReplayHistory({ workflowBundle: this.#bundle, sinks: NO_OP_SINKS }, history, testRollout.id);
    if (process.env.EXPORT_HISTORIES === undefined || !SAVED_HISTORIES.has(name)) return;
    const json = await this.cli('workflow', 'show', '--workflow-id', testRollout.id, '--output', 'json');
    saveHistory(`rollout-${name}`, json);
  }
}

/** A rollout workflow and its fake workload. */
export class TestRollout {
  readonly handle: RolloutHandle;
  readonly name: string;
  readonly #fixture: RolloutFixture;
  readonly #workload: string;

  constructor(fixture: RolloutFixture, handle: RolloutHandle, workload: string) {
    this.handle = handle;
    this.name = workload.split('/').at(-1)!;
    this.#fixture = fixture;
    this.#workload = workload;
  }

  get id(): string {
    return this.handle.workflowId;
  }

  get workload(): WorkflowHandle<typeof fakeWorkload> {
    return this.#fixture.client.workflow.getHandle<typeof fakeWorkload>(this.#workload);
  }

  async startWorkload(specPartition = 0): Promise<void> {
    const args: FakeWorkloadArgs = { rolloutId: this.id, specPartition };
    await this.#fixture.client.workflow.start(fakeWorkload, {
      ...{ workflowId: this.#workload, taskQueue: WORKFLOW_QUEUE, args: [args] },
    });
  }

  report(): Promise<RolloutReport> {
    return this.handle.query(rolloutState);
  }

  /** Executes an update and returns its result. @throws WorkflowUpdateFailedError if it is rejected. */
  executeUpdate(command: RolloutCommand, message: CommandInput = {}): Promise<string> {
    return this.handle.executeUpdate<string, [CommandInput]>(command, { args: [message] });
  }

  /** Waits until the rollout is at `stepIndex` in `phase`. */
  async waitForStep(stepIndex: number, phase = 'Paused'): Promise<RolloutReport> {
    return await eventually(`${this.name} is ${phase} at step ${stepIndex}`, () => this.report(), {
      until: ({ view }) => view.stepIndex === stepIndex && view.phase === phase,
    });
  }

  /** Returns the signals that the workload has received. */
  async receivedSignals() {
    return await this.workload.query(receivedQuery);
  }
}
