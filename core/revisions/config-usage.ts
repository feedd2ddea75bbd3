/** Finds out who uses each copy of a ConfigMap. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision, KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import { listOwnCopies, snapshotName } from '../config-maps/copies.ts';
import { listConfigMapNames } from '../config-maps/references.ts';
import { listStatusContents } from '../config-maps/sources.ts';
import { type Content, contentsOf, slotsOf } from '../config-maps/template.ts';
import { isTerminating } from '../pods/predicates.ts';
import { controllerOf, isControlledBy } from '../util/ownership.ts';
import { templateOf } from './revisions.ts';

interface Use {
  name: string;
  /** Absent if it is unknown, or no longer needed, so that the copy is only kept. */
  content?: Content;
  isOwnCopy?: true;
}

export interface CopyUsage extends Use {
  namespace: string;
  /** The workloads that use it, and are not being deleted. */
  workloads: Set<GameWorkload>;
  /** A pod or revision without such a workload uses it. Then it must have no owner, whose deletion would take it along. */
  hasOrphans: boolean;
}

const toSnapshotUses = (contents: readonly Content[]): Use[] =>
  contents.flatMap((content) => (content.hash === undefined ? [] : { name: snapshotName(content.hash), content }));

function listPodUses(pod: Pod): Use[] {
  const contents = slotsOf(isTerminating(pod) ? {} : pod);
  const own = [...listOwnCopies(pod)].map(
    ([slot, name]): Use => ({ name, content: contents.get(slot), isOwnCopy: true }),
  );
  const shared = listConfigMapNames(pod.spec).filter((name) => name.startsWith(snapshotName('')));
  return [...own, ...shared.map((name) => ({ name })), ...toSnapshotUses([...contents.values()])];
}

const listRevisionUses = (revision: ControllerRevision): Use[] =>
  toSnapshotUses(contentsOf(templateOf(revision) ?? {}));

const listWorkloadUses = ({ status }: GameWorkload): Use[] => toSnapshotUses(listStatusContents(status?.config));

const useCache = new WeakMap<KubernetesObject, Use[]>();

export const copyKey = ({ namespace, name }: { namespace?: string; name: string }): string => `${namespace}/${name}`;

/** By `copyKey`. */
export function findCopyUsage(
  workloads: GameWorkload[],
  revisions: ControllerRevision[],
  pods: Pod[],
): Map<string, CopyUsage> {
  const live = new Map(workloads.filter((each) => !isTerminating(each)).map((each) => [each.metadata.uid, each]));
  const all = new Map<string, CopyUsage>();
  const add = <T extends KubernetesObject>(user: T, listUses: (user: T) => Use[]): void => {
    const { namespace = '', uid } = user.metadata;
    const owner = live.get(controllerOf(user)?.uid);
    const workload = live.get(uid) ?? (isControlledBy(user, owner?.metadata) ? owner : undefined);
    const uses = useCache.get(user) ?? listUses(user);
    useCache.set(user, uses);
    for (const use of uses) {
      const key = copyKey({ namespace, name: use.name });
      const usage = all.get(key) ?? { ...use, namespace, workloads: new Set(), hasOrphans: false };
      all.set(key, usage);
      usage.content ??= use.content;
      if (workload === undefined) usage.hasOrphans = true;
      else usage.workloads.add(workload);
    }
  };
  for (const workload of live.values()) add(workload, listWorkloadUses);
  for (const revision of revisions) add(revision, listRevisionUses);
  for (const pod of pods) add(pod, listPodUses);
  return all;
}
