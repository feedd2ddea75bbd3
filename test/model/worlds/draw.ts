/** The workloads of the model of worlds, and what can happen to them. */
import { newControllerRevision } from '../../../core/revisions/revisions.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Random } from '../random.ts';

export const EVENTS = [
  'update',
  'revert',
  'deletePod',
  'failPod',
  'relabelPod',
  'loseNode',
  'scaleToZero',
  'recreateWorkload',
  'orphanWorkload',
  'shiftOrdinal',
  'outage',
  'lostResponse',
] as const;
export type Event = (typeof EVENTS)[number];

/** The first five promise one server for each world. The others share a claim on purpose. */
export const SHAPES = {
  single: { kind: 'GameDeployment', spec: { replicas: 1 } },
  singleSet: { kind: 'GameStatefulSet', spec: { replicas: 1 } },
  singleFleet: { kind: 'GameDeployment', spec: { replicas: 1, fleet: { maxPods: 1 } } },
  shard: { kind: 'GameStatefulSet', spec: { replicas: 1, volumeClaimTemplates: [{ metadata: { name: 'data' } }] } },
  shards: { kind: 'GameStatefulSet', spec: { replicas: 2, volumeClaimTemplates: [{ metadata: { name: 'data' } }] } },
  surge: { kind: 'GameDeployment', spec: { replicas: 1, updateStrategy: { maxSurge: 1 } } },
  replicas: { kind: 'GameDeployment', spec: { replicas: 3 } },
  fleet: { kind: 'GameDeployment', spec: { replicas: 1, fleet: { maxPods: 4 } } },
  readOnly: { kind: 'GameDeployment', spec: { replicas: 1 } },
} as const;
export type Shape = keyof typeof SHAPES;

export interface Draw {
  shape: Shape;
  isParallel: boolean;
  /** A pod of another owner that has the world at the start. A `backup` has other labels, and is no server. */
  predecessor: 'none' | 'stays' | 'saves' | 'backup';
  /** Whether the revision r3 has moved to another claim. */
  changesClaim: boolean;
}

export const isExclusive = ({ shape }: Draw): boolean => Object.keys(SHAPES).indexOf(shape) < 5;

export const drawCase = (random: Random): Draw => ({
  shape: random.pick(['single', 'single', ...(Object.keys(SHAPES) as Shape[])])!,
  isParallel: random.chance(0.5),
  predecessor: random.pick(['none', 'stays', 'saves', 'backup'] as const)!,
  changesClaim: random.chance(0.3),
});

export const REVISIONS = ['r1', 'r2', 'r3'];

export const podSpecOf = (claimName: string, image: string, readOnly = false) => ({
  volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
  containers: [{ name: 'game', image, volumeMounts: [{ name: 'data', mountPath: '/data', readOnly }] }],
});

export function buildWorkload({ shape, isParallel, changesClaim }: Draw, revision: string): GameWorkload {
  const { kind, spec } = SHAPES[shape];
  const labels = { app: 'lobby' };
  const claim = changesClaim && revision === 'r3' ? 'second-world' : 'world';
  return {
    apiVersion: API_VERSION,
    kind,
    metadata: { name: 'lobby', namespace: 'default', generation: 1 },
    spec: {
      ...spec,
      ...(kind === 'GameStatefulSet' && {
        serviceName: 'lobby',
        ...(isParallel && { podManagementPolicy: 'Parallel' }),
      }),
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: podSpecOf(claim, `game:${revision}`, shape === 'readOnly') },
    },
  } as GameWorkload;
}

export const buildRevisions = (draw: Draw, { metadata }: GameWorkload) =>
  REVISIONS.map((name, index) => newControllerRevision({ ...buildWorkload(draw, name), metadata }, index + 1, name));
