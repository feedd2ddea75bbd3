/** The workloads of the `downtime` part. They have the same container, and the default budget of 25%. */
import { type GameWorkloadOptions, gameWorkload } from '../../devstack/arena/workload.ts';

/** Each has a node of its own, and is one batch. */
export const SERVERS = 4;

/** In the order of a round, so that the update in place is next to both Deployments. */
export const METHODS = ['no-surge', 'in-place', 'surge', 'hot-patch'] as const;
export type Method = (typeof METHODS)[number];

const HOT_PATCH = { container: 'game', paths: ['/game/rules'], signal: 'SIGHUP' };
const OPTIONS: Record<Method, GameWorkloadOptions> = {
  'no-surge': { spec: { updateStrategy: undefined, strategy: { rollingUpdate: { maxSurge: 0 } } } },
  'in-place': { spec: { updateStrategy: { type: 'InplaceUpdate' } } },
  surge: { spec: { updateStrategy: undefined } },
  'hot-patch': {
    spec: { updateStrategy: { type: 'HotPatchUpdate' } },
    podAnnotations: { 'holdfast.dev/hot-patch': JSON.stringify(HOT_PATCH) },
  },
};

export const isDeployment = (method: Method): boolean => method === 'no-surge' || method === 'surge';

/** The workload has the method's name. */
export function buildServers(method: Method, version: number, startSeconds: number): object {
  const spread = {
    topologyKey: 'kubernetes.io/hostname',
    maxSkew: 1,
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: { matchLabels: { app: method } },
    // Only the new pods count, so that none of them waits for an old one to leave its node.
    ...(isDeployment(method) && { matchLabelKeys: ['pod-template-hash'] }),
  };
  const workload = gameWorkload(method, {
    ...OPTIONS[method],
    version,
    spec: { replicas: SERVERS, ...OPTIONS[method].spec },
    podSpec: { topologySpreadConstraints: [spread] },
    container: { env: [{ name: 'ARENA_START_SECONDS', value: String(startSeconds) }] },
  });
  return isDeployment(method) ? { ...workload, apiVersion: 'apps/v1', kind: 'Deployment' } : workload;
}
