/**
 * Keeps an update from stopping a guarded server for an image that its node lacks. The leader lists the pulls in the guard's
 * status, the prewarm workflow adds their progress, and the admission server refuses until that covers the pod's node.
 */
import type { Deployment } from '../../crds/deployment.ts';
import type { Container, Node, Pod, PodSpec } from '../../crds/kubernetes.ts';
import type { GuardPull, PlayerGuard } from '../../crds/player-guard.ts';
import { isRemovalAllowed } from '../admission/protection.ts';
import { findStoredRequest } from '../admission/requests.ts';
import { initContainersOf } from '../pods/containers.ts';
import { sameImage } from '../pods/images.ts';
import { mayRunOn, NODE_NAME_FIELD, valuesOfNode } from '../pods/node-pins.ts';
import { hasRunningContainer, isNodeReady } from '../pods/predicates.ts';
import { hasImage, imageKeysOf } from '../prewarm/node-images.ts';
import { hasFoundImages } from '../prewarm/progress.ts';
import { findUser, pullFieldsOf } from '../prewarm/pull-pod.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { shortHash } from '../util/hash.ts';
import { findOwnerWish, type NativeOwner } from './owner.ts';

export type PullingServer = { pod: Pod; owner?: NativeOwner; deployment?: Deployment; node?: Node };
export type WantedPull = Pick<GuardPull, 'id' | 'images' | 'podSpec' | 'user'>;
type Wanting = { pod: Pod; pull?: WantedPull };

const NODE_KEYS: readonly string[] = [NODE_NAME_FIELD, 'kubernetes.io/hostname'];

const containersOf = (spec: PodSpec): Container[] => [...initContainersOf(spec), ...spec.containers];

/**
 * What the pod's update needs on the pod's node. Undefined for any other stop, and for one that is forced. Unless `isPinned`,
 * the replacement runs there only if a world stays there.
 */
export function findWantedPull(
  { pod, owner, deployment, node }: PullingServer,
  nowMs: number,
): { pull: WantedPull; isPinned: boolean } | undefined {
  if (owner === undefined || findOwnerWish(pod, owner, deployment) !== 'Update') return undefined;
  if (node === undefined || !isNodeReady(node) || !hasRunningContainer(pod)) return undefined;
  if (isRemovalAllowed(pod) || findStoredRequest(pod, owner, node, nowMs) !== undefined) return undefined;
  const { spec } = (deployment ?? owner).spec.template;
  const images = containersOf(spec)
    .map(({ image = '', imagePullPolicy }) => ({ image, imagePullPolicy: imagePullPolicy as string | undefined }))
    .filter(({ image }) => !containersOf(pod.spec).some((old) => sameImage(old.image ?? '', image)));
  const values = valuesOfNode(node);
  if (images.every((image) => hasImage({ imageKeys: imageKeysOf(node) }, image)) || !mayRunOn(spec, values))
    return undefined;
  const podSpec = canonicalJson(pullFieldsOf(spec));
  return {
    pull: { id: shortHash(canonicalJson([images, podSpec])), images, podSpec, user: findUser([{ spec }, pod]) },
    isPinned: !mayRunOn(spec, (key) => (NODE_KEYS.includes(key) ? '' : values(key))),
  };
}

/** A pull keeps its progress while a server needs it. The failure of a node that no longer pulls would never end. */
export function listPulls({ status }: PlayerGuard, servers: readonly Wanting[]): GuardPull[] {
  const wanted = servers.flatMap(({ pod, pull }) => (pull ? { pull, node: pod.spec.nodeName ?? '' } : []));
  return [...Map.groupBy(wanted, ({ pull }) => pull.id)].map(([id, group]) => {
    const nodes = [...new Set(group.map(({ node }) => node))].sort();
    const known = status?.pulls?.find((each) => each.id === id);
    const failed = known?.failed?.filter(({ node }) => nodes.includes(node));
    return { ...(known ?? group[0]!.pull), nodes, ...(failed && { failed }) };
  });
}

export interface PullHold {
  message: string;
  isFailed?: boolean;
  /** The pull is only slow. Otherwise not even a deadline stops the server, because it might not come back. */
  isFound?: boolean;
}

/** A pull that the status does not list yet holds the update too. */
export function findPullHold({ status }: PlayerGuard, { pod, pull }: Wanting, nowMs: number): PullHold | undefined {
  const { nodeName = '' } = pod.spec;
  const { loaded, active, refused, failed } = status?.pulls?.find(({ id }) => id === pull?.id) ?? {};
  // A node that gets no pull pod has only the other nodes' results to go by.
  const failure = failed?.find(({ node }) => node === nodeName || refused?.nodes.includes(nodeName));
  if (!pull || loaded?.includes(nodeName) || (refused?.nodes.includes(nodeName) && !failure)) return undefined;
  const images = pull.images.map(({ image }) => image).join(', ');
  const wait = `The update of pod ${pod.metadata.name} waits until node ${nodeName} has pulled ${images}.`;
  const isFound = active?.some((each) => each.node === nodeName && hasFoundImages(each, nowMs));
  if (failure === undefined) return { message: wait, isFound };
  return { isFailed: true, message: `${wait} The pull failed on ${failure.node} and is repeated: ${failure.message}.` };
}
