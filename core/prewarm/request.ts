/**
 * The nodes on which the planner wants pulls, stored on the update revision. Only the planner knows the order of the
 * updates, and the prewarm workflow reads nothing but Kubernetes.
 */
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { itemsOf, parseObject } from '../util/plain-json.ts';

export const REQUEST_ANNOTATION = 'holdfast.dev/prewarm-request';

export interface PullRequest {
  /** The number of the update revision. An earlier rollout to it had another. */
  revision: number;
  /** The images are those of the stable revision. */
  isReturn: boolean;
  nodes: string[];
}

export function readRequest(update: ControllerRevision | undefined): PullRequest | undefined {
  const stored = parseObject(update?.metadata.annotations?.[REQUEST_ANNOTATION]);
  if (update === undefined || stored?.revision !== update.revision) return undefined;
  return { revision: update.revision, isReturn: stored.isReturn === true, nodes: itemsOf(stored.nodes).map(String) };
}

/** Undefined if the stored request covers these nodes. */
export function renewRequest(update: ControllerRevision, isReturn: boolean, nodes: string[]): PullRequest | undefined {
  const stored = readRequest(update) ?? { isReturn, nodes: [] as string[] };
  const isCovered = stored.isReturn === isReturn && nodes.every((node) => stored.nodes.includes(node));
  return isCovered ? undefined : { revision: update.revision, isReturn, nodes };
}
