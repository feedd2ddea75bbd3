/** Tells which worlds a drain leaves behind on its node. See docs/guides/drains.md. */
import type { Node, PersistentVolume, PodSpec } from '../../crds/kubernetes.ts';
import { truncateList } from '../util/truncate.ts';
import { isOnlyNode, mayRunOn, valuesOfNode } from './node-pins.ts';
import { listWorlds, type World, worldKey } from './worlds.ts';

/** The worlds of pods or templates. One that has no node yet, and can get only one, has its directories there. */
export function listPlacedWorlds(specs: readonly PodSpec[], nodes: readonly Node[]): World[] {
  return specs.flatMap((spec) => {
    const worlds = listWorlds(spec);
    if (spec.nodeName || worlds.every(({ kind }) => kind !== 'directory')) return worlds;
    const possible = nodes.filter((node) => mayRunOn(spec, valuesOfNode(node)));
    return possible.length === 1 ? listWorlds({ ...spec, nodeName: possible[0]?.metadata.name }) : worlds;
  });
}

type VolumeOfClaim = (name: string) => PersistentVolume | undefined;

export function isLocalTo(volume: PersistentVolume | undefined, node: Node): boolean {
  const terms = volume?.spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  return terms.length > 0 && terms.every((term) => isOnlyNode(term, node));
}

export const staysOn = (world: World, volumeOfClaim: VolumeOfClaim, node: Node): boolean =>
  world.kind === 'claim' ? isLocalTo(volumeOfClaim(world.name), node) : world.node === node.metadata.name;

const MAX_NAMED_WORLDS = 10;

function describeNode(worlds: readonly World[], node: Node): string {
  const names = [...new Set(worlds.map(worldKey))].sort();
  const [stay, them] = names.length === 1 ? ['stays', 'it'] : ['stay', 'them'];
  const { name } = node.metadata;
  const fix = worlds.some(({ kind }) => kind === 'claim') ? ` \`holdfast move --node ${name}\` moves claims.` : '';
  return `The ${truncateList(names, MAX_NAMED_WORLDS)} ${stay} on node ${name}, and deleting the node loses ${them}.${fix}`;
}

/** A notice for each of the nodes on which some of these worlds stay. */
export const describeStaying = (
  worlds: readonly World[],
  volumeOfClaim: VolumeOfClaim,
  nodes: readonly Node[],
): string[] =>
  nodes.flatMap((node) => {
    const staying = worlds.filter((world) => staysOn(world, volumeOfClaim, node));
    return staying.length === 0 ? [] : describeNode(staying, node);
  });
