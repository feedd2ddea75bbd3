/** Builds the image, installs the chart and runs a canary on a real node. The tests depend on their order. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { readGameStatus, sendOnce } from '../../devstack/arena/client.ts';
import { publishGameServer } from '../../devstack/arena/image.ts';
import { REAL_NODE_PREREQUISITES } from '../../devstack/real-nodes/prerequisites.ts';
import { type Devstack, startDevstack } from '../../devstack/stack.ts';
import { type Commands, commandsFor } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { IS_FULL } from '../support/tier.ts';
import { publishChartImages } from './chart-images.ts';

const SYSTEM = '--namespace=holdfast-system';
const RELEASE = ['holdfast', 'deploy/chart', SYSTEM, '--wait', '--timeout=10m'];
const CONTROLLERS = [SYSTEM, '--selector=app.kubernetes.io/component=controller'];
const ARENA = 'gamedeployment/arena';

/** Runs in a pod: starts the dashboard there, and requests the script that its page names. */
const FETCH_DASHBOARD_SCRIPT = `
  import { spawn } from 'node:child_process';
  import { once } from 'node:events';
  const dashboard = spawn('holdfast', ['dashboard'], { stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => dashboard.kill());
  const [url] = /http:\\S+/.exec(await once(dashboard.stdout, 'data'));
  const [, path] = /<script [^>]*src="([^"]+)"/.exec(await (await fetch(url)).text());
  const { status, headers } = await fetch(new URL(path, url));
  console.log(status + ' ' + headers.get('content-type'));
  process.exit();`;

let stack: Devstack;
let cluster: Commands;

const pods = async (...args: string[]): Promise<Pod[]> => (await cluster.get('pods', ...args)).items;
const uids = async (...args: string[]) => (await pods(...args)).map(({ metadata }) => metadata.uid);

/** Runs `temporal workflow <subcommand>` on the rollout, through the trial Temporal's Service. */
async function runWorkflowCommand(subcommand: string, ...args: string[]) {
  const { clusterIP } = (await cluster.get('service/holdfast-temporal', SYSTEM)).spec;
  const target = [`--address=${clusterIP}:7233`, '--workflow-id=gamedeployment/default/arena/rollout'];
  return cluster.exec('in-cluster', ['temporal', 'workflow', subcommand, ...target, ...args]);
}

const describeRollout = async () =>
  JSON.parse(await eventually('Temporal responds', () => runWorkflowCommand('describe', '--output=json')))
    .workflowExecutionInfo;

/** Returns the match of every game server, with the identity of its pod. */
async function matches() {
  const request = async ({ metadata, status }: Pod) => {
    const { version, score, saves } = await readGameStatus(stack, status!.podIP!);
    const match = { version, score, saves };
    return { ...match, uid: metadata.uid, ip: status?.podIP, restarts: status?.containerStatuses?.[0]?.restartCount };
  };
  return Promise.all((await pods()).map(request));
}

describeWith(REAL_NODE_PREREQUISITES, 'Holdfast installed with Helm on a real node', () => {
  let original: Awaited<ReturnType<typeof matches>>;
  let runId: string;

  beforeAll(async () => {
    stack = await startDevstack({ realNodes: 1, components: [] });
    cluster = commandsFor(stack.env);
    await Promise.all([publishChartImages(stack), publishGameServer(stack, 1), publishGameServer(stack, 2)]);
  });
  afterAll(() => stack?.stop());
  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      console.log(await cluster.kubectl('get', 'pods,events', '--all-namespaces'));
      console.log(await cluster.kubectl('logs', SYSTEM, '--selector=app.kubernetes.io/name=holdfast', '--tail=30'));
    }),
  );

  test('one helm install gives two ready controllers, non-root and read-only', async () => {
    await cluster.kubectl('create', 'namespace', 'holdfast-system');
    await cluster.kubectl('label', 'namespace/holdfast-system', 'pod-security.kubernetes.io/enforce=restricted');
    await cluster.helm(['install', ...RELEASE, `--set=image.repository=${stack.env.DEVSTACK_REGISTRY}/holdfast`]);
    const running = { status: { containerStatuses: [{ ready: true, restartCount: 0 }] } };
    expect(await pods(...CONTROLLERS)).toMatchObject([running, running]);
    const exec = (...command: string[]) => cluster.kubectl('exec', SYSTEM, 'deployment/holdfast', '--', ...command);
    expect(await exec('id', '-u')).toBe('1000\n');
    await expect(exec('touch', '/tmp/file')).rejects.toThrow('Read-only file system');
  });

  test('the image serves the prebuilt dashboard', async () => {
    const node = ['node', '--input-type=module', '--eval', FETCH_DASHBOARD_SCRIPT];
    const response = await cluster.kubectl('exec', SYSTEM, 'deployment/holdfast', '--', ...node);
    expect(response).toBe('200 text/javascript; charset=utf-8\n');
  });

  test('a canary updates one game server in place, and pauses', async () => {
    await cluster.kubectl('apply', '-f', 'test/e2e/arena.yaml');
    await cluster.waitFor(ARENA, 'Ready');
    for (const { ip } of await matches()) await sendOnce(stack, ip!, 'hit sword');
    original = await matches();
    expect(original).toMatchObject(Array(3).fill({ version: 1, saves: 0, score: 10 }));
    await cluster.setImage(ARENA, 'example/arena:2');
    await cluster.waitFor(ARENA, 'Paused');
    expect((await matches()).map(({ version }) => version).sort()).toEqual([1, 1, 2]);
    runId = (await describeRollout()).execution.runId;
  });

  test('a helm upgrade that replaces the controllers and Temporal keeps the pause and the matches', async () => {
    const before = { matches: await matches(), pods: await uids(SYSTEM) };
    const changes = '--set=logLevel=debug,trialTemporal.resources.requests.memory=300Mi';
    await cluster.helm(['upgrade', ...RELEASE, '--reset-then-reuse-values', changes]);
    expect((await uids(SYSTEM)).filter((uid) => !before.pods.includes(uid))).toHaveLength(3);
    expect(await describeRollout()).toMatchObject({
      execution: { runId },
      status: 'WORKFLOW_EXECUTION_STATUS_RUNNING',
    });
    const paused = { type: 'Paused', status: 'True', reason: 'PausedByCanaryPauseStep' };
    expect((await cluster.get(ARENA)).status.conditions).toContainEqual(expect.objectContaining(paused));
    expect(await matches()).toEqual(before.matches);
  });

  test('resumed with the temporal CLI, the same run completes, and /dev/shm survives', async () => {
    await runWorkflowCommand('signal', '--name=resume');
    await cluster.waitFor(ARENA, 'Ready');
    const { result } = JSON.parse(await runWorkflowCommand('result', `--run-id=${runId}`, '--output=json'));
    expect(result.outcome).toBe('Completed');
    expect(await matches()).toEqual(original.map((match) => ({ ...match, version: 2, saves: 1, restarts: 1 })));
  });

  test('the controller wrote as its ServiceAccount, and no write was forbidden', () => {
    const lines = readFileSync(stack.auditLogPath, 'utf8').split('\n').slice(0, -1);
    const writes = lines.map((line) => JSON.parse(line)).filter(({ userAgent }) => userAgent?.startsWith('holdfast/'));
    expect([...new Set(writes.map(({ user }) => user.username))]).toEqual([
      'system:serviceaccount:holdfast-system:holdfast',
    ]);
    expect(writes.filter(({ responseStatus }) => responseStatus?.code === 403)).toEqual([]);
  });

  if (IS_FULL) {
    test('the shared dashboard runs without a token of its own, and reads as its caller', async () => {
      const values = '--set=dashboard.enabled=true,dashboard.publicUrl=https://holdfast.example.com';
      await cluster.helm(['upgrade', ...RELEASE, '--reset-then-reuse-values', values]);
      const list = ['ls', '/var/run/secrets/kubernetes.io/serviceaccount'];
      expect(await cluster.kubectl('exec', SYSTEM, 'deployment/holdfast-dashboard', '--', ...list)).toBe('ca.crt\n');
      const { clusterIP } = (await cluster.get('service/holdfast-dashboard', SYSTEM)).spec;
      const token = (await cluster.kubectl('create', 'token', 'holdfast', SYSTEM)).trim();
      // The stream stays open, so curl's timeout is no failure.
      const curl = `curl -s -m 5 -H 'Host: holdfast.example.com' "$@" http://${clusterIP}/api/stream?namespace=default`;
      const read = (...args: string[]) => cluster.exec('in-cluster', ['sh', '-c', `${curl} || true`, 'sh', ...args]);
      const readAsUser = () => read('-H', `Authorization: Bearer ${token}`);
      await eventually('the stream lists the workload', readAsUser, { until: (text) => text.includes('"arena"') });
      expect(await read()).toContain('no bearer token');
    });
  }

  test('helm uninstall leaves the game servers running', async () => {
    const before = await matches();
    await cluster.helm(['uninstall', 'holdfast', SYSTEM, '--wait']);
    expect((await cluster.get(ARENA)).metadata.deletionTimestamp).toBeUndefined();
    expect(await matches()).toEqual(before);
  });
});
