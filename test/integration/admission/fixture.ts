/** An admission server on loopback, which a real API server calls through the chart's webhooks. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildClaimPatch, buildUnclaimPatch, isFree } from '../../../core/claims/claim.ts';
import { OTHER_EVICTION_WEBHOOK, planWebhooks, REACH_CONDITION } from '../../../core/protection/reach.ts';
import { API_VERSION, EVICTION_WEBHOOK } from '../../../crds/api.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { makeCertificate } from '../../support/certificates.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment } from '../../support/fixtures/deployments.ts';
import type { HookTarget } from '../hooks/hook-target.ts';
import { renderChart } from '../install/render-chart.ts';
import { gameDeployment, type Installation } from '../workers/installation.ts';
import { writeServiceAccountKubeconfig } from '../workers/kubeconfigs.ts';

/** Returns the server's environment. */
export async function installWebhooks(
  installation: Pick<Installation, 'stack' | 'kubectl'>,
  namespaceSelector: object = {},
  { enabled = true, name = 'holdfast', values = {} } = {},
): Promise<Record<string, string>> {
  const { env } = installation.stack;
  const dir = mkdtempSync(join(installation.stack.dir, 'admission-'));
  const cluster = commandsFor(env);
  const { cert, key } = makeCertificate({ name: 'admission' });
  writeFileSync(join(dir, 'tls.crt'), cert);
  writeFileSync(join(dir, 'tls.key'), key);
  const tls = { secretName: 'unused', caBundle: cert };
  const podRemoval = { exemptUsers: ['match"maker'], deletionExemptUsers: ['janitor'] };
  const admission = { enabled, podRemoval, tls, namespaceSelector };
  const objects = await renderChart(cluster, {
    admission,
    deployments: { mode: 'replace' },
    ...values,
  });
  const listen = `127.0.0.1:${(await findPorts(['admission'])).admission}`;
  const configuration = objects['ValidatingWebhookConfiguration/holdfast'];
  configuration.metadata.name = name;
  for (const { clientConfig } of configuration.webhooks) {
    clientConfig.url = `https://${listen}${clientConfig.service.path}`;
    delete clientConfig.service;
  }
  // Most tests have no leader that would name their servers, so the eviction webhook starts out holding every pod.
  const find = (name: string) => configuration.webhooks.find((webhook: { name: string }) => webhook.name === name);
  const other = find(OTHER_EVICTION_WEBHOOK);
  if (other !== undefined) {
    find(EVICTION_WEBHOOK).rules = structuredClone(other.rules);
    other.matchConditions.push({ name: REACH_CONDITION, expression: 'false' });
  }
  const rbac = ['ServiceAccount', 'ClusterRole', 'ClusterRoleBinding', 'Role', 'RoleBinding'].flatMap((kind) =>
    ['holdfast-admission', 'holdfast-admission-metrics'].flatMap((name) => objects[`${kind}/${name}`] ?? []),
  );
  const forGuards = Object.keys(objects).flatMap((key) =>
    /^(ClusterRole|Validating).*\/holdfast-(guards|one-server-per-world|own-keys)$/.test(key) ? objects[key] : [],
  );
  await cluster.apply({ apiVersion: 'v1', kind: 'List', items: [configuration, ...rbac, ...forGuards] });
  const args: string[] = objects['Deployment/holdfast-admission'].spec.template.spec.containers[0].args;
  const flags = Object.fromEntries(args.map((arg) => arg.split('=')));
  return {
    KUBECONFIG: await writeServiceAccountKubeconfig(installation, 'holdfast-admission'),
    HOLDFAST_ADMISSION_PLUGINS: flags['--admission-plugins'],
    HOLDFAST_ADMISSION_TRUST_REQUESTS: String('--admission-trust-requests' in flags),
    HOLDFAST_MAX_DRAIN_SECONDS: flags['--max-drain-seconds'] ?? '',
    HOLDFAST_ADMISSION_LISTEN: listen,
    HOLDFAST_ADMISSION_CERT_DIR: dir,
  };
}

/** The request of `holdfast doctor`. */
export function probe({ stack }: Installation, namespace: string, query = '?dryRun=All') {
  const name = 'holdfast-doctor-probe';
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
  return stack.api('POST', `/api/v1/namespaces/${namespace}/pods/${name}/eviction${query}`, eviction);
}

/** The API server takes a moment to load the webhooks. */
export const untilCalled = (installation: Installation, namespace: string) =>
  eventually('the webhook is called', () => probe(installation, namespace), { until: ({ status }) => status === 409 });

export function annotatedDeployment(name: string, namespace: string, canary?: string): Deployment {
  const deployment = aDeployment(name, 'web:1', { replicas: 0 }, canary);
  return { ...deployment, metadata: { ...deployment.metadata, namespace } };
}

export function hookTemplate(name: string, namespace: string, metric: object = {}, web: object = {}) {
  const provider = { web: { url: 'http://127.0.0.1/', jsonPath: '{$.age}', ...web } };
  const polling = { interval: '1s', successfulLimit: 1, consecutiveErrorLimit: 1 };
  return {
    apiVersion: API_VERSION,
    kind: 'HookTemplate',
    metadata: { name, namespace },
    spec: { metrics: [{ name: 'players', ...polling, successCondition: 'asInt(result) == 0', provider, ...metric }] },
  };
}

export const WITHOUT_HOOK = { preDeleteUpdateStrategy: undefined };

/** Creates a namespace with the workload `game`. Its one pod has a player, until `setPlayers(0)`. */
export async function createGame(
  { stack }: Installation,
  target: HookTarget,
  namespace: string,
  { nodeName = 'node-1', kind = 'GameDeployment', spec = {} } = {},
) {
  const cluster = commandsFor(stack.env);
  const setPlayers = (value: number | string) => target.respond(`/${namespace}`, () => ({ value }));
  setPlayers(1);
  const workload = { ...gameDeployment('game', 'game:1'), kind, metadata: { name: 'game', namespace } };
  Object.assign(workload.spec, { replicas: 1, preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } }, spec);
  Object.assign(workload.spec.template.spec, { nodeName, terminationGracePeriodSeconds: 1 });
  if (kind === 'GameStatefulSet') Object.assign(workload.spec, { serviceName: 'game' });
  const template = hookTemplate('drain', namespace, {}, { url: `${target.origin}/${namespace}` });
  const items = [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } }, template, workload];
  await cluster.apply({ apiVersion: 'v1', kind: 'List', items });

  const list = async <T>(path: string) => ((await stack.api('GET', path)).body as { items: T[] }).items;
  const podsPath = `/api/v1/namespaces/${namespace}/pods`;
  const runs = () => list<HookRun>(`/apis/${API_VERSION}/namespaces/${namespace}/hookruns`);
  const findRunning = async () => (await list<Pod>(podsPath)).find(({ status }) => status?.phase === 'Running');
  const { name, uid } = (await eventually('the pod runs', findRunning)).metadata;
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
  const isRemoved = async () =>
    (await list<Pod>(podsPath)).every(({ metadata }) => metadata.uid !== uid || metadata.deletionTimestamp);
  return {
    ...claimsOf(stack, `${podsPath}/${name}`),
    name,
    runs,
    setPlayers,
    kubectl: (...args: string[]) => cluster.kubectl(`--namespace=${namespace}`, ...args),
    evict: (deleteOptions = {}) => stack.api('POST', `${podsPath}/${name}/eviction`, { ...eviction, deleteOptions }),
    delete: () => stack.api('DELETE', `${podsPath}/${name}`),
    deleteCollection: () => stack.api('DELETE', podsPath),
    untilRemoved: () => eventually('the pod is deleted', isRemoved),
    untilRun: (phase: string) =>
      eventually(`a run is ${phase}`, async () => (await runs()).find(({ status }) => status?.phase === phase)),
  };
}

/** What a matchmaker does to the pod at `path`. */
function claimsOf({ api }: Devstack, path: string) {
  const read = async () => (await api('GET', path)).body as Pod;
  const untilFree = () => eventually('the pod is free', read, { until: isFree });
  const patch = (build: () => Promise<object>) =>
    eventually('the pod is patched', async () => (await api('PATCH', path, await build())).status === 200);
  return {
    read,
    untilFree,
    claim: (atMs = Date.now()) => patch(async () => buildClaimPatch(await untilFree(), 'match-1', atMs)),
    release: () => patch(async () => buildUnclaimPatch(await read())),
    patchMetadata: (metadata: object) => patch(async () => ({ metadata })),
  };
}

/** What a leader writes for these servers, as the flags of `kubectl patch`. */
export function patchReach(names: Record<string, string[]>, selectors: Record<string, string[]> = {}): string[] {
  const reach = { names: new Map(Object.entries(names)), selectors: new Map(Object.entries(selectors)) };
  const webhooks = planWebhooks(reach).map(({ expression, ...webhook }) => ({
    ...webhook,
    matchConditions: [{ name: REACH_CONDITION, expression }],
  }));
  return ['--field-manager=holdfast', `--patch=${JSON.stringify({ webhooks })}`];
}
