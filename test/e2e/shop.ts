/** The server of examples/traffic behind Traefik, in a namespace of its own. A developer who is no administrator runs it. */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { readRecord } from '../../core/deployment/rollout-record.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { createIfAbsent } from '../../tools/devstack/api.ts';
import { shopImage } from '../../tools/devstack/gateway/shop.ts';
import { countVersion, failuresOf, Visitors, visit } from '../../tools/devstack/gateway/visitors.ts';
import type { Devstack } from '../../tools/devstack/stack.ts';
import type { Commands } from '../support/commands.ts';
import { commandsWithToken, writeItemsChart } from '../support/developer.ts';
import { eventually } from '../support/eventually.ts';

type Cluster = Commands & { stack: Devstack };

export interface ShopOptions {
  steps: object[];
  replicas?: number;
  settleSeconds?: number;
  routeKind?: 'HTTPRoute' | 'GRPCRoute';
  /** False for Services as release 0.4.0 asked for them. */
  hasSelectors?: boolean;
  /** Helm 4 applies server-side, but does not force conflicts. Defaults to kubectl, which does. */
  tool?: 'kubectl' | 'helm';
}

const TARGET = 'deployment/shop';
const SAMPLE_SIZE = 1000;

export class Shop {
  readonly developer: Commands;
  /** They start when version 1 first answers. */
  visitors!: Visitors;
  readonly #options: ShopOptions;
  readonly #chart: string;

  static async open(cluster: Cluster, url: string, namespace: string, options: ShopOptions): Promise<Shop> {
    const chart = writeItemsChart(join(cluster.stack.dir, 'charts', namespace), 'shop');
    const shop = new Shop(await createDeveloper(cluster, namespace), chart, options);
    await shop.deploy('1');
    await shop.waitForRest('1');
    const host = hostOf(namespace);
    await eventually('version 1 answers', async () => (await visit(url, host)).version === '1');
    shop.visitors = new Visitors(url, host);
    return shop;
  }

  private constructor(developer: Commands, chart: string, options: ShopOptions) {
    this.developer = developer;
    this.#chart = chart;
    this.#options = options;
  }

  /** Applies all objects, with the route's weights at 100 and 0. */
  deploy(version: string, ...flags: string[]): Promise<string> {
    const items = buildObjects(this.developer.namespace, version, this.#options);
    if (this.#options.tool === 'helm')
      return this.developer.helm(['upgrade', '--install', 'shop', this.#chart, ...flags], { items });
    const args = ['apply', '--server-side', '--force-conflicts', '--filename=-', ...flags];
    return this.developer.exec('kubectl', args, { apiVersion: 'v1', kind: 'List', items });
  }

  command(name: 'resume' | 'abort'): Promise<string> {
    return this.developer.holdfast(name, TARGET, '--via=kubernetes');
  }

  async readRoute(): Promise<{ generation: number; weight: number }> {
    const { metadata, spec } = await this.developer.get(`${this.#options.routeKind ?? 'HTTPRoute'}/shop`);
    return { generation: metadata.generation, weight: spec.rules[0].backendRefs[1].weight };
  }

  /** Waits until the canary Service has this weight, and the rollout to this version is paused. */
  async waitForPause(version: string, weight: number): Promise<void> {
    const read = async () => {
      const route = await this.readRoute();
      const record = readRecord(await this.developer.get(TARGET));
      if (record?.last?.view.pause === undefined) return { ...route, record };
      const { spec } = await this.developer.get(`replicaset/${record.to}`);
      return { weight: route.weight, pausedImage: spec.template.spec.containers[0].image };
    };
    await waitForValue(read, { weight, pausedImage: shopImage(version) });
  }

  /** Waits until the pods of all other versions are gone, including those that terminate. */
  async waitForPods(version: string): Promise<void> {
    const read = async () =>
      (await this.developer.get('pods', '--selector=!holdfast.dev/prewarm')).items.map(({ spec, status }: Pod) => ({
        image: spec?.containers[0]?.image,
        ready: status?.containerStatuses?.every(({ ready }) => ready),
      }));
    const wanted = Array(replicasOf(this.#options)).fill({ image: shopImage(version), ready: true });
    await waitForValue(read, wanted);
  }

  /** Waits until no rollout is open, and both Services select all pods. */
  async waitForRest(version: string): Promise<void> {
    await this.waitForPods(version);
    const read = async () => {
      const [deployment, ...services] = (await this.developer.get(TARGET, 'service/shop', 'service/shop-canary')).items;
      return [readRecord(deployment), ...services.map(({ spec }: { spec: { selector?: object } }) => spec.selector)];
    };
    await waitForValue(read, [undefined, { app: 'shop' }, { app: 'shop' }]);
    expect(await this.readRoute()).toMatchObject({ weight: 0 });
  }

  /**
   * Samples until the share is within six standard deviations of a random split, because a gateway may use a weight
   * later than it accepts it. The ranges of 0%, 5%, 50% and 100% are far apart.
   */
  async expectShare(version: string, percent: number): Promise<void> {
    const expected = (SAMPLE_SIZE * percent) / 100;
    const margin = 6 * Math.sqrt(expected * (1 - percent / 100));
    const count = async () => countVersion(await this.visitors.sample(SAMPLE_SIZE), version);
    const until = (actual: number) => Math.abs(actual - expected) <= margin;
    await eventually(`version ${version} gets ${percent}% of ${SAMPLE_SIZE} requests`, count, { until });
  }

  expectOnly(version: string): Promise<void> {
    return this.expectShare(version, 100);
  }

  expectNoFailure(): void {
    expect(failuresOf(this.visitors.visits)).toEqual([]);
  }
}

/** The global `expect.poll` fails in a concurrent test as soon as another test ends. */
async function waitForValue(read: () => Promise<unknown>, wanted: unknown): Promise<void> {
  const until = (value: unknown) => isDeepStrictEqual(value, wanted);
  await eventually(`the shop shows ${JSON.stringify(wanted)}`, read, { until, intervalMs: 500 });
}

const hostOf = (namespace: string) => `${namespace}.test`;
const replicasOf = ({ replicas = 2 }: ShopOptions) => replicas;

function buildObjects(namespace: string, version: string, options: ShopOptions): object[] {
  const { steps, settleSeconds = 5, routeKind = 'HTTPRoute', hasSelectors = true } = options;
  const traffic = { stableService: 'shop', canaryService: 'shop-canary', settleSeconds };
  const labels = { app: 'shop' };
  const readinessProbe = { httpGet: { path: '/ready', port: 8080 }, periodSeconds: 1, timeoutSeconds: 10 };
  // A server that kept serving after SIGTERM would hide that its pod was removed too early.
  const container = { name: 'shop', image: shopImage(version), args: ['-drain=0s'], readinessProbe };
  const deployment = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'shop', annotations: { 'holdfast.dev/canary': JSON.stringify({ traffic, steps }) } },
    spec: {
      replicas: replicasOf(options),
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [container] } },
    },
  };
  const services = ['shop', 'shop-canary'].map((name) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, labels: { 'holdfast.dev/deployment': 'shop' } },
    spec: { ...(hasSelectors && { selector: labels }), ports: [{ port: 80, targetPort: 8080 }] },
  }));
  const backendRefs = [
    { name: 'shop', port: 80, weight: 100 },
    { name: 'shop-canary', port: 80, weight: 0 },
  ];
  const route = {
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: routeKind,
    metadata: { name: 'shop' },
    spec: {
      parentRefs: [{ name: 'public', namespace: 'default' }],
      hostnames: [hostOf(namespace)],
      rules: [{ backendRefs }],
    },
  };
  return [...services, deployment, route];
}

/** Creates the namespace, and a ServiceAccount that has the role `edit` there and may also edit routes. */
async function createDeveloper({ kubectl, stack }: Cluster, namespace: string): Promise<Commands> {
  await createIfAbsent(stack.api, '/api/v1/namespaces', { metadata: { name: namespace } });
  const create = (...args: string[]) => kubectl('create', ...args, `--namespace=${namespace}`);
  const subject = `--serviceaccount=${namespace}:developer`;
  await create('serviceaccount', 'developer');
  await create('role', 'routes', '--verb=*', '--resource=httproutes,grpcroutes');
  await create('rolebinding', 'routes', '--role=routes', subject);
  await create('rolebinding', 'edit', '--clusterrole=edit', subject);
  const token = (await create('token', 'developer')).trim();
  return commandsWithToken(stack, token, namespace);
}
