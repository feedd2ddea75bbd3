/** The objects of one namespace: ten workloads of different sorts, and what they refer to. */

import { MEMBER_VERSION_ANNOTATION, RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import type { CommandSpec } from '../../../crds/command.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { hookTemplate } from '../../../test/integration/game-deployment/manifests.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { buildFleet } from '../../bench/fleet/matchmaker.ts';
import { benchImage, buildCommonSpec } from '../../bench/workloads.ts';

export type Kind = CommandSpec['target']['kind'];

/** An object without its namespace. */
export interface Manifest {
  type: types.ResourceType;
  metadata: Pick<KubernetesObject['metadata'], 'name' | 'labels' | 'annotations'>;
  spec?: object;
  data?: object;
  stringData?: object;
}

/** Low, so that a run reaches it. */
export const REVISION_HISTORY_LIMIT = 3;
export const MAX_REPLICAS = 4;
export const RELEASE_NAME = 'realms';

const stepHook = { hook: { templateName: 'healthy' }, onFailure: 'abort' };
const drainHook = { hook: { templateName: 'drained' } };
const pause = { pause: { duration: 15 } };
const steps = [{ partition: '50%' }, stepHook, pause];

function buildWorkload(type: types.ResourceType, name: string, spec: object, metadata: object = {}): Manifest {
  const common = { ...buildCommonSpec(name, 2), revisionHistoryLimit: REVISION_HISTORY_LIMIT };
  return { type, metadata: { name, ...metadata }, spec: { ...common, ...spec } };
}

const game = (name: string, spec: object, metadata?: object): Manifest =>
  buildWorkload(types.gameDeployments, name, spec, metadata);

const shards = (name: string, metadata?: object): Manifest =>
  buildWorkload(types.gameStatefulSets, name, { serviceName: name, preDeleteUpdateStrategy: drainHook }, metadata);

const deployment = (name: string, canary: object): Manifest =>
  buildWorkload(types.deployments, name, {}, { annotations: { 'holdfast.dev/canary': JSON.stringify(canary) } });

const member = (stage: string, version: number): object => ({
  labels: { [RELEASE_LABEL]: RELEASE_NAME, stage },
  annotations: { [MEMBER_VERSION_ANNOTATION]: String(version) },
});

/** Gives the workload a versioned ConfigMap and a Secret, both with its name. With `reload`, the ConfigMap is a volume. */
function withConfig(workload: Manifest, reload = false): Manifest[] {
  const { name } = workload.metadata;
  const { template } = buildCommonSpec(name, 2);
  const envFrom = [{ secretRef: { name } }, ...(reload ? [] : [{ configMapRef: { name } }])];
  const volumeMounts = reload ? [{ name: 'settings', mountPath: '/settings' }] : undefined;
  const volumes = reload ? [{ name: 'settings', configMap: { name } }] : undefined;
  const containers = template.spec.containers.map((container) => ({ ...container, envFrom, volumeMounts }));
  const spec = { config: [{ configMap: name, reload }], template: { ...template, spec: { containers, volumes } } };
  return [
    // The name makes the content unique, so that workloads share no snapshot.
    { type: types.configMaps, metadata: { name }, data: { WORLD: name } },
    { type: types.secrets, metadata: { name }, stringData: { PASSWORD: 'first' } },
    { ...workload, spec: { ...workload.spec, ...spec } },
  ];
}

function buildShop(name: string): Manifest[] {
  // Not a name that is looked for in the heap: a cache of fixed size keeps the annotations that it has parsed.
  const stableService = name.replace('soak', '');
  const canaryService = `${stableService}-canary`;
  const service = (serviceName: string): Manifest => ({
    type: types.services,
    metadata: { name: serviceName, labels: { 'holdfast.dev/deployment': name } },
    spec: { selector: { app: name }, ports: [{ port: 80 }] },
  });
  const backendRefs = [
    { name: stableService, port: 80, weight: 100 },
    { name: canaryService, port: 80, weight: 0 },
  ];
  const route = { parentRefs: [{ name: 'public' }], rules: [{ backendRefs }] };
  const traffic = { stableService, canaryService, settleSeconds: 2 };
  return [
    service(stableService),
    service(canaryService),
    { type: types.routeTypes.HTTPRoute, metadata: { name }, spec: route },
    deployment(name, { traffic, steps: [{ weight: 20 }, stepHook, pause] }),
  ];
}

/** Each returns a workload, after the objects that only it needs. `version` is that of the namespace's Release. */
export const SORTS = {
  canary: (name) => withConfig(game(name, { updateStrategy: { type: 'RollingUpdate', canary: { steps } } })),
  hooked: (name) =>
    withConfig(
      game(name, {
        updateStrategy: { type: 'InplaceUpdate', canary: { steps } },
        preInplaceUpdateStrategy: drainHook,
        postInplaceUpdateStrategy: drainHook,
      }),
      true,
    ),
  prewarmed: (name) => [
    game(
      name,
      { updateStrategy: { type: 'InplaceUpdate' } },
      { annotations: { 'imageloader.webhook.bkbcs.tencent.com': 'true' } },
    ),
  ],
  // claimSeconds ends a match whose own end was lost in a fault.
  fleet: (name) => [
    game(name, {
      ...buildFleet(name, 2, 8).spec,
      fleet: { maxPods: 8, claimSeconds: 90 },
      preDeleteUpdateStrategy: drainHook,
    }),
  ],
  shards: (name) => withConfig(shards(name)),
  web: (name) => [deployment(name, { steps })],
  shop: buildShop,
  beta: (name, version) => [game(name, {}, member('beta', version))],
  live: (name, version) => [shards(name, member('live', version))],
  // Only a VM behind NAT can migrate live.
  vm: (name) => [
    { type: types.computeNodes, metadata: { name }, spec: computeNode(name, { network: { mode: 'Nat' } }).spec },
  ],
} satisfies Record<string, (name: string, version: number) => Manifest[]>;

export type Sort = keyof typeof SORTS;
export const SORT_NAMES = Object.keys(SORTS) as Sort[];
export const MEMBER_SORTS: readonly Sort[] = ['beta', 'live'];
export const CONFIGURED_SORTS: readonly Sort[] = ['canary', 'hooked', 'shards'];

/** kwok cannot pull this image. */
export const BAD_IMAGE = 'bench/game:404';
/** Versions start above 404. */
export const goodImage = (version: number): string => benchImage(1_000 + version);

/** `origin` is the server that answers hooks and takes notifications. */
export function buildSharedObjects(origin: string): Manifest[] {
  const template = (name: string, metric: Record<string, unknown>): Manifest => ({
    ...hookTemplate(name, `${origin}/${name}`, { args: [], ...metric }),
    type: types.hookTemplates,
  });
  const stages = ['beta', 'live'].map((name) => ({ name, selector: { matchLabels: { stage: name } } }));
  return [
    template('healthy', {}),
    template('drained', { interval: '2s', failureLimit: 100, successfulLimit: 1 }),
    { type: types.secrets, metadata: { name: 'ops' }, stringData: { url: `${origin}/notify` } },
    {
      type: types.notifiers,
      metadata: { name: 'ops' },
      spec: { format: 'CloudEvents', secretName: 'ops', host: new URL(origin).host },
    },
    { type: types.releases, metadata: { name: RELEASE_NAME }, spec: { version: '1', stages } },
  ];
}
