/**
 * Stores a workload's prewarm progress in an annotation of the target ControllerRevision. The planner updates pods only while
 * the record covers their nodes, so a missing or stale record only delays them, and a lost workflow loses nothing.
 *
 * A step of the rollout would miss the nodes that get an old pod during a long canary. An activity for each node would add tens
 * of thousands of history events in a large cluster.
 */
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { shortHash } from '../util/hash.ts';
import { fieldsOf, itemsOf, parseObject } from '../util/plain-json.ts';
import { NO_PROGRESS } from './progress.ts';
import type { PullProgress } from './types.ts';

export const RECORD_ANNOTATION = 'holdfast.dev/prewarm-progress';

/**
 * The names of 5,000 nodes would not fit in an annotation. No node name starts with `#`. If two hashes collide, one of
 * those nodes pulls during the update instead of before it.
 */
const hashNode = (node: string): string => (node.startsWith('#') ? node : `#${shortHash(node)}`);

export function formatRecord({ revision }: ControllerRevision, progress: PullProgress): string {
  const refused = progress.refused && { ...progress.refused, nodes: progress.refused.nodes.map(hashNode) };
  return JSON.stringify({ revision, ...progress, loaded: progress.loaded.map(hashNode), refused });
}

/**
 * Resolves the hashes of `nodes` to their names. A malformed record counts as none. So does the record of an earlier
 * rollout to this revision, which had another number: the kubelets may have removed the images since.
 */
export function readRecord(revision: ControllerRevision, nodes: string[] = []): PullProgress {
  const record = parseObject(revision.metadata.annotations?.[RECORD_ANNOTATION]);
  if (record?.revision !== revision.revision) return NO_PROGRESS;
  const names = Map.groupBy(nodes, hashNode);
  const withNode = (list: unknown): unknown[] =>
    itemsOf(list).filter((item) => typeof fieldsOf(item).node === 'string');
  const resolve = (hashes: unknown): string[] =>
    [...new Set(itemsOf(hashes).map(String))].flatMap((hash) => names.get(hash) ?? hash);
  const refused = fieldsOf(record.refused);
  return {
    loaded: resolve(record.loaded),
    active: withNode(record.active) as PullProgress['active'],
    failed: withNode(record.failed) as PullProgress['failed'],
    ...(typeof refused.message === 'string' && {
      refused: { nodes: resolve(refused.nodes), message: refused.message },
    }),
  };
}
