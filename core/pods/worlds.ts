/**
 * What a world is: a volume that outlasts its pod, and that the game can write. Home clusters often mount a share or a
 * directory without a claim. See docs/guides/worlds.md.
 */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod, PodSpec } from '../../crds/kubernetes.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { type Fields, fieldsOf, itemsOf } from '../util/plain-json.ts';
import { ownSpecOf } from './own-containers.ts';
import { volumesWithClaims } from './volume-claims.ts';

export interface World {
  kind: 'claim' | 'share' | 'directory';
  /** The claim's name, `server:path`, or the directory's path. */
  name: string;
  /** For a directory, once the pod has a node. */
  node?: string;
  /** The pod's name for the volume. */
  volume: string;
}

/** Devices and the node's own files are no world. */
const SYSTEM_PATH = /^\/(dev|etc|proc|run|sys|var\/log|var\/run)(\/|$)/;

function readVolume(source: unknown, node: string | undefined): World | undefined {
  const { name: volume, persistentVolumeClaim: claim, nfs, hostPath } = fieldsOf(source);
  const { claimName, server, path, type, readOnly } = fieldsOf(claim ?? nfs ?? hostPath);
  if (readOnly === true || typeof volume !== 'string') return undefined;
  if (typeof claimName === 'string') return { kind: 'claim', name: claimName, volume };
  if (typeof path !== 'string') return undefined;
  if (nfs !== undefined) return { kind: 'share', name: `${String(server)}:${path}`, volume };
  const isDirectory = !type || String(type).startsWith('Directory');
  return isDirectory && !SYSTEM_PATH.test(path) ? { kind: 'directory', name: path, node, volume } : undefined;
}

export function listWritableMounts(container: unknown, { volume }: World): Fields[] {
  const { volumeMounts, volumeDevices } = fieldsOf(container);
  return [...itemsOf(volumeMounts), ...itemsOf(volumeDevices)]
    .map(fieldsOf)
    .filter(({ name, readOnly }) => name === volume && readOnly !== true);
}

const writesTo = (container: unknown, world: World): boolean => listWritableMounts(container, world).length > 0;

const containersOf = (spec: PodSpec | undefined): unknown[] => [
  ...itemsOf(spec?.containers),
  ...itemsOf(spec?.initContainers),
];

/** `spec` may be that of a template with wrong types. */
export const listWorlds = (spec: PodSpec | undefined): World[] =>
  itemsOf(spec?.volumes)
    .flatMap((volume) => readVolume(volume, spec?.nodeName) ?? [])
    .filter((world) => containersOf(spec).some((container) => writesTo(container, world)));

/** A volume that only an injected container writes to is no world. */
export const worldsOf = (pod: Pick<Pod, 'spec'>): World[] => listWorlds(ownSpecOf(pod));

export const hasWorld = (pod: Pick<Pod, 'spec'>): boolean => worldsOf(pod).length > 0;

/** The worlds that this pod of the workload would get from a template. */
export const listWorldsFor = (workload: GameWorkload, pod: string, spec: PodSpec): World[] =>
  listWorlds(isGameStatefulSet(workload) ? { ...spec, volumes: volumesWithClaims(workload, pod, spec) } : spec);

/** The names of the containers that can write to a world of the pod, injected ones too. */
export function listWriters(pod: Pick<Pod, 'spec'>): string[] {
  const worlds = worldsOf(pod);
  return [...pod.spec.containers, ...(pod.spec.initContainers ?? [])].flatMap((container) =>
    worlds.some((world) => writesTo(container, world)) ? container.name : [],
  );
}

/** Directories on different nodes have the same key. */
export const worldKey = ({ kind, name }: World): string => `${kind} ${name}`;

/** A pod that has no node yet may get any. */
export const isSameWorld = (a: World, b: World): boolean =>
  worldKey(a) === worldKey(b) && (a.node === undefined || b.node === undefined || a.node === b.node);

/** Such as `the claim data-world-0`. */
export const describeWorld = (world: World): string =>
  `the ${worldKey(world)}${world.node === undefined ? '' : ` of node ${world.node}`}`;
