/** A Deployment with its Services and routes, in a namespace of its own. The test plays the gateway. */
import { isOwnEntry } from '../../../activities/deployment/traffic-owner.ts';
import type { DeploymentMode } from '../../../core/deployment/forms.ts';
import { HASH_LABEL, sizeOf } from '../../../core/deployment/replica-sets.ts';
import { readRecord } from '../../../core/deployment/rollout-record.ts';
import { managedFieldsOf } from '../../../core/util/managed-fields.ts';
import { CANARY_ANNOTATION } from '../../../crds/api.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { Route, Service } from '../../../crds/gateway.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { installGatewayApi } from '../../../tools/devstack/gateway/crds.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment } from '../../support/fixtures/deployments.ts';
import { type OperatorFixture, useOperator } from '../../support/operator.ts';
import { imageOf, observe } from '../deployment/fixture.ts';
import { ShardNamespace } from '../release/shard-namespace.ts';

const GATEWAY_API = 'gateway.networking.k8s.io/v1';
const SERVICES = ['web', 'web-canary'];
export const TRAFFIC = { stableService: 'web', canaryService: 'web-canary', settleSeconds: 1 };

/** What a user sees. A Service shows the image that it is pinned to, `all` or `none`. */
interface Shown {
  /** The size of each active ReplicaSet, such as `web:1=4 web:2=1`. */
  pods: string;
  stable: string;
  canary: string;
  /** Those of each rule that names the canary Service, such as `80/20`. */
  weights: string;
  /** The reasons of the conditions. */
  paused: string | undefined;
  stalled: string | undefined;
  isOpen: boolean;
}

export const AT_REST = { stable: 'all', canary: 'all', isOpen: false, stalled: undefined };
export const PAUSED = { paused: 'PausedByCanaryPauseStep' };

/** A stack that has the Gateway API before the controller starts. */
export function useTraffic(mode: DeploymentMode): OperatorFixture {
  const flags = [`--deployments=${mode}`];
  const prepare = async (stack: Devstack) => {
    await installGatewayApi(stack);
    return { install: flags, controller: [...flags, '--outage-after-seconds=5'] };
  };
  const components = ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'] as const;
  return useOperator({ components, withoutDeploymentController: mode === 'replace', prepare }, 'deployments');
}

export const aService = (name: string, spec = {}) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name, labels: { 'holdfast.dev/deployment': 'web' } },
  spec: { selector: { app: 'web' }, ports: [{ port: 80 }], ...spec },
});

/** Services that get their whole selector from Holdfast. */
export const withoutSelectors = (spec = {}) => SERVICES.map((name) => aService(name, { selector: undefined, ...spec }));

export const aBudget = (selector: object = { matchLabels: { app: 'web' } }) => ({
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name: 'web', labels: { 'holdfast.dev/deployment': 'web' } },
  spec: { maxUnavailable: 1, selector },
});

export const aPair = (stable: object = {}, canary: object = {}) => [
  { name: 'web', port: 80, weight: 100, ...stable },
  { name: 'web-canary', port: 80, weight: 0, ...canary },
];

export const aRoute = (rules: object[] = [{ backendRefs: aPair() }], name = 'web', kind = 'HTTPRoute') => ({
  apiVersion: GATEWAY_API,
  kind,
  metadata: { name },
  spec: { parentRefs: [{ name: 'public' }], rules },
});

export interface AppOptions {
  steps: object[];
  /** Defaults to both Services and one HTTPRoute. */
  objects?: object[];
  spec?: Partial<Deployment['spec']>;
  metadata?: Partial<Deployment['metadata']>;
  gateway?: App['gateway'];
  settleSeconds?: number;
}

interface EndpointSlice {
  endpoints: { conditions: { ready: boolean }; targetRef: { name: string } }[] | null;
}

export class App {
  /** How the gateway answers a new generation of a route. It does so whenever the test waits. */
  gateway: 'accepts' | 'rejects' | 'is silent' = 'accepts';
  readonly home: ShardNamespace;
  readonly deployment: ReturnType<typeof observe>;
  readonly #cluster: OperatorFixture;

  private constructor(cluster: OperatorFixture, home: ShardNamespace) {
    this.#cluster = cluster;
    this.home = home;
    this.deployment = observe(cluster.cluster, 'web', home.name);
  }

  static async create(cluster: OperatorFixture, namespace: string): Promise<App> {
    return new App(cluster, await ShardNamespace.create(cluster, namespace));
  }

  /** Returns when the pods of web:1 are available. There are four by default. */
  static async install(cluster: OperatorFixture, namespace: string, options: AppOptions): Promise<App> {
    const { steps, objects = [...SERVICES.map((name) => aService(name)), aRoute()], spec, metadata } = options;
    const app = await App.create(cluster, namespace);
    const traffic = { ...TRAFFIC, settleSeconds: options.settleSeconds ?? TRAFFIC.settleSeconds };
    app.gateway = options.gateway ?? 'accepts';
    const deployment = aDeployment('web', 'web:1', { replicas: 4, ...spec }, { traffic, steps });
    const annotations = { ...deployment.metadata.annotations, ...metadata?.annotations };
    await app.apply(...objects, { ...deployment, metadata: { name: 'web', ...metadata, annotations } });
    await app.isInstalled(deployment.spec.replicas);
    return app;
  }

  async isInstalled(replicas = 4): Promise<void> {
    await this.deployment.hasPods(`web:1=${replicas}/${replicas}`);
    await this.shows({ isOpen: false });
    await eventually('web:1 is the stable revision', async () =>
      (await this.deployment.sets()).some(({ metadata }) => metadata.labels?.['holdfast.dev/outcome'] === 'Completed'),
    );
  }

  /** A server-side apply without `--force-conflicts`, as by Helm 4. */
  apply(...items: object[]): Promise<string> {
    return this.#apply(['--server-side'], items);
  }

  applyClientSide(...items: object[]): Promise<string> {
    return this.#apply([], items);
  }

  #apply(flags: string[], items: object[]): Promise<string> {
    const args = ['apply', `--namespace=${this.home.name}`, '--filename=-', ...flags];
    return this.#cluster.exec('kubectl', args, { apiVersion: 'v1', kind: 'List', items });
  }

  kubectl(...args: string[]): Promise<string> {
    return this.#cluster.kubectl(`--namespace=${this.home.name}`, ...args);
  }

  command(verb: string): Promise<string> {
    return this.#cluster.holdfast(verb, 'deployment/web', `--namespace=${this.home.name}`);
  }

  async setImage(image: string, annotations = {}): Promise<void> {
    const template = { spec: { containers: [{ name: 'web', image }] } };
    await this.deployment.patch({ metadata: { annotations }, spec: { template } });
  }

  setSteps(steps: object[]): Promise<void> {
    return this.annotate({ traffic: TRAFFIC, steps });
  }

  async annotate(settings: object | null): Promise<void> {
    const annotations = { [CANARY_ANNOTATION]: settings && JSON.stringify(settings) };
    await this.deployment.patch({ metadata: { annotations } });
  }

  /** kwok stops a container whose image has the tag 404, and starts it again when the image is restored. */
  async swapPodImages(from: string, to: string): Promise<void> {
    for (const name of await this.podsOf(from)) await this.kubectl('set', 'image', `pod/${name}`, `web=${to}`);
  }

  async pods(): Promise<Pod[]> {
    return (await this.home.call<{ items: Pod[] }>('GET', `/api/v1/namespaces/${this.home.name}/pods`)).items;
  }

  async podsOf(image: string): Promise<string[]> {
    const pods = (await this.pods()).filter(({ spec }) => spec.containers[0]?.image === image);
    return pods.map(({ metadata }) => metadata.name).sort();
  }

  /** Returns once a quota keeps lost pods from being replaced. */
  async forbidNewPods(): Promise<void> {
    await this.kubectl('create', 'quota', 'no-pods', '--hard=pods=0');
    await eventually('the quota is in force', () => this.#isOverQuota());
  }

  /** The ReplicaSet controller backs off for minutes after refused creates, and any edit ends that. */
  async allowNewPods(): Promise<void> {
    await this.kubectl('delete', 'quota/no-pods');
    await eventually('the quota is gone', async () => !(await this.#isOverQuota()));
    await this.kubectl('annotate', 'replicasets', '--all', 'test.dev/quota=gone');
  }

  async #isOverQuota(): Promise<boolean> {
    return (await this.kubectl('run', 'probe', '--image=web:1', '--dry-run=server').catch(String)).includes(
      'exceeded quota',
    );
  }

  /** Waits until the Service's ready endpoints are these, such as `web:1=4`. A pod that no longer exists is `gone`. */
  async hasEndpoints(service: string, expected: string): Promise<void> {
    const path = `/apis/discovery.k8s.io/v1/namespaces/${this.home.name}/endpointslices?labelSelector=kubernetes.io/service-name=${service}`;
    const probe = async (): Promise<string> => {
      const images = new Map(
        (await this.pods()).map(({ metadata, spec }) => [metadata.name, spec.containers[0]?.image]),
      );
      const { items } = await this.home.call<{ items: EndpointSlice[] }>('GET', path);
      const ready = items.flatMap(({ endpoints }) => endpoints ?? []).filter(({ conditions }) => conditions.ready);
      const groups = Map.groupBy(ready, ({ targetRef }) => images.get(targetRef.name) ?? 'gone');
      return [...groups]
        .map(([image, { length }]) => `${image}=${length}`)
        .sort()
        .join(' ');
    };
    await eventually(`${this.home.name}/${service} has ${expected}`, probe, { until: (seen) => seen === expected });
  }

  async selectorOf(name: string): Promise<Record<string, string> | undefined> {
    return (await this.services()).find(({ metadata }) => metadata.name === name)?.spec?.selector;
  }

  async services(): Promise<Service[]> {
    return (await this.home.call<{ items: Service[] }>('GET', `/api/v1/namespaces/${this.home.name}/services`)).items;
  }

  /** GRPCRoutes first. Empty in a cluster without the CRDs. */
  async routes(): Promise<Route[]> {
    const lists = await Promise.all(
      ['GRPCRoute', 'HTTPRoute'].map((kind) => this.#cluster.stack.api('GET', this.#routesPath(kind))),
    );
    return lists.flatMap(({ status, body }) => (status === 404 ? [] : (body as { items: Route[] }).items));
  }

  /** The Services and routes whose `managedFields` name Holdfast. */
  async listOwnEntries(): Promise<string[]> {
    const objects = [...(await this.services()), ...(await this.routes())];
    return objects.filter((object) => managedFieldsOf(object).some(isOwnEntry)).map(({ metadata }) => metadata.name);
  }

  async record() {
    return readRecord(await this.deployment.read());
  }

  async read(): Promise<Shown> {
    // The Deployment is read first, so the rest is at least as new as its conditions.
    const deployment = await this.deployment.read();
    const [sets, services, routes] = await Promise.all([this.deployment.sets(), this.services(), this.routes()]);
    const [stable = '', canary = ''] = SERVICES.map((name) => {
      const selector = services.find(({ metadata }) => metadata.name === name)?.spec?.selector;
      if (selector?.app !== 'web') return 'none';
      const hash = selector[HASH_LABEL];
      const set = sets.find(({ metadata }) => metadata.labels?.[HASH_LABEL] === hash);
      return hash === undefined ? 'all' : set ? imageOf(set) : 'no ReplicaSet';
    });
    const reasonOf = (type: string) => deployment.status?.conditions?.find((each) => each.type === type)?.reason;
    const pods = sets.flatMap((set) => (sizeOf(set) > 0 ? `${imageOf(set)}=${sizeOf(set)}` : []));
    const weights = routes
      .flatMap(({ spec }) => spec?.rules ?? [])
      .filter(({ backendRefs = [] }) => backendRefs.some(({ name }) => name === 'web-canary'))
      .map(({ backendRefs = [] }) => backendRefs.map(({ weight }) => weight).join('/'));
    const conditions = { paused: reasonOf('Paused'), stalled: reasonOf('Stalled') };
    const isOpen = readRecord(deployment) !== undefined;
    return { pods: pods.sort().join(' '), stable, canary, weights: weights.join(' '), ...conditions, isOpen };
  }

  /** Waits until these fields have these values at once, and returns all fields. */
  shows(expected: Partial<Shown>): Promise<Shown> {
    const probe = async (): Promise<Shown> => {
      await this.#answerRoutes();
      return await this.read();
    };
    return eventually(`${this.home.name} shows ${JSON.stringify(expected)}`, probe, {
      until: (shown) => Object.entries(expected).every(([key, value]) => shown[key as keyof Shown] === value),
    });
  }

  #routesPath(kind = ''): string {
    return `/apis/${GATEWAY_API}/namespaces/${this.home.name}/${kind.toLowerCase()}s`;
  }

  async #answerRoutes(): Promise<void> {
    if (this.gateway === 'is silent') return;
    const [status, reason] = this.gateway === 'accepts' ? ['True', 'Accepted'] : ['False', 'NotAllowedByListeners'];
    for (const { kind, metadata, spec, status: stored } of await this.routes()) {
      const last = stored?.parents?.[0]?.conditions?.[0];
      if (last?.status === status && last.observedGeneration === metadata.generation) continue;
      const times = { observedGeneration: metadata.generation, lastTransitionTime: new Date().toISOString() };
      const conditions = [{ type: 'Accepted', status, reason, message: '', ...times }];
      const parents = spec?.parentRefs?.map((parentRef) => ({
        parentRef,
        controllerName: 'test.dev/test',
        conditions,
      }));
      await this.home.call('PATCH', `${this.#routesPath(kind)}/${metadata.name}/status`, { status: { parents } });
    }
  }
}
