/** PlayerGuards over the real Deployment, ReplicaSet and StatefulSet controllers, with the chart's webhooks and roles. */
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { GUARD_LABEL, HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { hookTemplate, installWebhooks, untilCalled } from '../admission/fixture.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { renderChart } from '../install/render-chart.ts';
import { type GameNode, openGameNode } from '../players/fixture.ts';
import { Installation } from '../workers/installation.ts';
import { writeServiceAccountKubeconfig } from '../workers/kubeconfigs.ts';

export const NODE = 'node-1';

// Assigned by `useGuards()` before the first test.
export let installation: Installation;
export let cluster: Commands;
export let node: GameNode;
export let target: HookTarget;
let serverEnv: Record<string, string>;
let processes: ControllerProcess[] = [];

/** Unlike `expect.poll`, it works in the helpers of concurrent tests. */
export function poll(read: () => unknown) {
  const until = (check: (value: unknown) => void) =>
    vi.waitFor(async () => check(await read()), { timeout: HANG_LIMIT_MS, interval: 200 });
  return {
    toMatchObject: (expected: object) => until((value) => expect(value).toMatchObject(expected)),
    toEqual: (expected: unknown) => until((value) => expect(value).toEqual(expected)),
  };
}

async function startController(extraEnv: Record<string, string> = {}): Promise<void> {
  const env = {
    KUBECONFIG: await writeServiceAccountKubeconfig(installation),
    HOLDFAST_WEBHOOKS: 'true',
    HOLDFAST_WEBHOOK_FAILURE_POLICY: 'Ignore',
  };
  processes.push(await installation.controller({ ...env, ...extraEnv }));
}

export async function startHoldfast(): Promise<void> {
  processes = [await installation.admission(serverEnv)];
  await untilCalled(installation, 'default');
  await startController();
}

export async function restartController(extraEnv: Record<string, string>): Promise<void> {
  await processes.pop()?.stop();
  await startController(extraEnv);
}

export const stopHoldfast = () => Promise.all(processes.map((each) => each.kill()));

/** Call once, at the top of a test file. */
export function useGuards(): void {
  beforeAll(async () => {
    target = await HookTarget.open();
    installation = await Installation.open();
    cluster = commandsFor(installation.stack.env);
    await cluster.holdfast('install');
    const chart = await renderChart(cluster);
    for (const kind of ['ClusterRole', 'ClusterRoleBinding']) await cluster.apply(chart[`${kind}/holdfast-protection`]);
    serverEnv = await installWebhooks(installation, {}, { enabled: false });
    node = await openGameNode(cluster, NODE);
    await startHoldfast();
  });
  afterAll(async () => {
    await stopHoldfast();
    await Promise.all([installation?.close(), target?.close(), node?.close()]);
  });
}

interface Options {
  kind?: string;
  spec?: object;
  players?: object;
  hasHook?: boolean;
  namespace?: string;
}

/** No container declares a port. */
export async function createWorld(
  name: string,
  { kind = 'Deployment', spec, players, hasHook, namespace = 'default' }: Options = {},
) {
  const labels = { app: name };
  const containers = [{ name: 'game', image: 'game:1', volumeMounts: [{ name: 'world', mountPath: '/data' }] }];
  const volumes = [{ name: 'world', persistentVolumeClaim: { claimName: name } }];
  const podSpec = { nodeName: NODE, containers, volumes, terminationGracePeriodSeconds: 1 };
  const base = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podSpec } };
  const own = kind === 'Deployment' ? { strategy: { type: 'Recreate' } } : { serviceName: name };
  const inNamespace = `--namespace=${namespace}`;
  const apply = (object: object) => cluster.exec('kubectl', ['apply', inNamespace, '-f', '-'], object);
  const kubectl = (...args: string[]) => cluster.kubectl(inNamespace, ...args);
  await apply({ apiVersion: 'apps/v1', kind, metadata: { name }, spec: { ...base, ...own, ...spec } });
  const list = async (): Promise<Pod[]> => (await cluster.get('pods', inNamespace, `--selector=app=${name}`)).items;
  const running = (image = 'game:1') =>
    eventually(`a pod of ${image} runs`, async () =>
      (await list()).find(
        (each) => each.status?.podIP && each.spec.containers[0]?.image === image && !isTerminating(each),
      ),
    );
  const pod = await running();
  const game = Object.assign(node.serverOf(pod), { players: 1, isSilent: false });
  target.respond(`/${name}`, () => ({ value: 0 }));
  if (hasHook) await apply(hookTemplate(name, namespace, {}, { url: `${target.origin}/${name}` }));
  const guard = {
    apiVersion: HOLDFAST_API_VERSION,
    kind: 'PlayerGuard',
    metadata: { name },
    spec: {
      selector: { matchLabels: labels },
      players: { protocol: 'A2S', port: node.port, ...players },
      ...(hasHook && { preDeleteHook: { templateName: name } }),
    },
  };
  await apply(guard);
  const status = async (guardName = name) => (await cluster.get(`playerguard/${guardName}`, inNamespace)).status;
  const untilStatus = (expected: object, guardName = name) => poll(() => status(guardName)).toMatchObject(expected);
  const current = async () =>
    (await list()).find((each) => each.metadata.uid === pod.metadata.uid && !isTerminating(each));
  await untilStatus({ pods: 1, ...(!('queryWhen' in (players ?? {})) && { players: 1 }) });
  const workload = `${kind}/${name}`;
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: pod.metadata.name, namespace } };
  return {
    ...{ pod, game, guard, apply, kubectl, status, untilStatus, current, running, workload, list },
    setImage: (image: string) => kubectl('set', 'image', workload, `game=${image}`),
    untilWaiting: (cause: string) => untilStatus({ servers: [{ waiting: { cause, for: 'Players' } }] }),
    untilStopped: () => poll(current).toEqual(undefined),
    runs: async () => (await cluster.get('hookruns', inNamespace, `--selector=${GUARD_LABEL}=${name}`)).items,
    hookCalls: () => target.requestCount(`/${name}`),
    evict: () =>
      installation.stack.api('POST', `/api/v1/namespaces/${namespace}/pods/${pod.metadata.name}/eviction`, eviction),
    verdict: async (guardName = name) => findCondition((await status(guardName)).conditions, 'NeedsAttention') as never,
    events: async () =>
      (
        await cluster.get(
          'events',
          inNamespace,
          `--field-selector=involvedObject.kind=PlayerGuard,involvedObject.name=${name}`,
        )
      ).items.map(({ reason }: { reason: string }) => reason),
  };
}
