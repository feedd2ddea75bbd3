/** Reads the pods that a selector matches, and their owners. A guard at rest needs no request for that. */

import { readDeployment, readNativeOwner, readWantedPull } from '../../activities/guards/read.ts';
import { isDeletedWithPods } from '../../core/admission/requests.ts';
import type { GuardedPod } from '../../core/guards/pods.ts';
import { findPullHold } from '../../core/guards/pulls.ts';
import { followSaves } from '../../core/guards/saves.ts';
import { dependsOn, guardNameOf, nativeOwnerOf, selects } from '../../core/guards/select.ts';
import type { GuardSurroundings } from '../../core/guards/status.ts';
import { isActive, isTerminating } from '../../core/pods/predicates.ts';
import { podNamesOf } from '../../core/protection/pod-names.ts';
import { matchesLabelSelector } from '../../core/util/label-selector.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import type { LabelSelector, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { listLabeled, listRemovalRuns } from '../players/servers.ts';
import type { GuardPorts } from './ports.ts';
import type { NamespaceStores } from './watches.ts';

type Owners = Pick<GuardedPod, 'owner' | 'deployment'>;

/** The pods are not whole. */
export const listSelected = (watched: NamespaceStores, selector: LabelSelector): Pod[] =>
  watched.pods.list().filter((pod) => matchesLabelSelector(selector, pod.metadata.labels) && nativeOwnerOf(pod));

/** The replicas of each selected Deployment and StatefulSet. They tell a workload without pods from a wrong selector. */
export const listReplicas = (watched: NamespaceStores, selector: LabelSelector): number[] =>
  listWorkloads(watched).flatMap(({ spec }) =>
    matchesLabelSelector(selector, spec.template.metadata?.labels) ? (spec.replicas ?? 1) : [],
  );

const listWorkloads = ({ deployments, statefulSets }: NamespaceStores) => [
  ...deployments.list(),
  ...statefulSets.list(),
];

/** The hash of the template that the pod's Deployment or StatefulSet has now. */
export function findTemplate(watched: NamespaceStores, pod: Pod): string | undefined {
  const { uid } = nativeOwnerOf(pod) ?? {};
  const set = watched.replicaSets.in(pod.metadata.namespace).getByUid(uid);
  return listWorkloads(watched).find(({ metadata }) => metadata.uid === (set ? controllerOf(set)?.uid : uid))
    ?.templateHash;
}

export function readSaves(
  { guardStores, stores, endedPods, nowMs }: GuardPorts,
  watched: NamespaceStores,
  guard: PlayerGuard,
): Pick<GuardSurroundings, 'saves' | 'terminating'> {
  const { namespace, name } = guard.metadata;
  const labeled = listLabeled(guardStores, guard.metadata);
  const terminating = labeled.filter(isTerminating);
  const stops = {
    active: labeled.filter((pod) => !isTerminating(pod)),
    terminating: terminating.map((pod) => ({
      pod,
      node: stores.nodes.get({ name: pod.spec.nodeName ?? '' }),
      template: findTemplate(watched, pod),
    })),
    ended: endedPods.list(namespace).filter(({ pod }) => guardNameOf(pod) === name),
    seesEndsSinceMs: endedPods.sinceMs,
    templates: new Set(listWorkloads(watched).map(({ templateHash }) => templateHash)),
  };
  return { saves: followSaves(guard, stops, nowMs()), terminating };
}

/** Also for a workload that has no pod now, because it may get one while Holdfast is down. */
export function listPodNames(
  { deployments, statefulSets, replicaSets }: NamespaceStores,
  guard: PlayerGuard,
): string[] {
  const workloads = {
    Deployment: deployments.list(),
    StatefulSet: statefulSets.list(),
    ReplicaSet: replicaSets.list().filter((set) => controllerOf(set)?.kind !== 'Deployment'),
  };
  return Object.entries(workloads).flatMap(([kind, list]) =>
    list.flatMap(({ metadata, spec }) => {
      const labels = spec.template.metadata?.labels;
      return selects(guard, labels) || dependsOn(guard, labels) ? podNamesOf(kind, metadata) : [];
    }),
  );
}

/** Only an active pod that has yet to get its label needs a request. Any other without one is left out. */
export async function readWhole(ports: GuardPorts, some: readonly Pod[], signal: AbortSignal): Promise<Pod[]> {
  const reads = some.map(async (pod) => {
    const labeled = ports.guardStores.pods.in(pod.metadata.namespace).getByUid(pod.metadata.uid);
    return labeled ?? (isActive(pod) ? await findObject(ports.client, pods, pod.metadata, { signal }) : undefined);
  });
  return (await Promise.all(reads)).flatMap((pod) => (pod && nativeOwnerOf(pod) ? pod : []));
}

/** Without `watched`, it asks the API server. A cache may lack an owner that is new, so it never shows that one is gone. */
export async function readOwners(
  { client, stores, players }: GuardPorts,
  watched: NamespaceStores | undefined,
  whole: readonly Pod[],
  signal: AbortSignal,
): Promise<GuardedPod[]> {
  const ask = async (pod: Pod): Promise<Owners> => {
    const owner = await readNativeOwner(client, pod, signal);
    return { owner, deployment: owner && (await readDeployment(client, owner, signal)) };
  };
  const groups = [...Map.groupBy(whole, (pod) => nativeOwnerOf(pod)?.uid).values()].map(async (group) => {
    const servers = group.map((pod) => ({
      pod,
      runs: listRemovalRuns(stores, pod),
      players: players.playersOf(pod),
      node: stores.nodes.get({ name: pod.spec.nodeName ?? '' }),
    }));
    const owners = (watched && findOwners(watched, group[0]!)) ?? (await ask(group[0]!));
    return servers.map((server) => ({ ...server, ...owners }));
  });
  return (await Promise.all(groups)).flat().sort((a, b) => a.pod.metadata.name.localeCompare(b.pod.metadata.name));
}

export async function readPull(
  { client, stores, nowMs }: GuardPorts,
  guard: PlayerGuard,
  server: GuardedPod,
  signal: AbortSignal,
): Promise<GuardedPod> {
  const findClaim = (name: string) => stores.persistentVolumeClaims.get({ ...guard.metadata, name });
  const pull = await readWantedPull({ client, findClaim, signal }, guard, server, nowMs());
  return { ...server, pull, hold: findPullHold(guard, { ...server, pull }, nowMs()) };
}

function findOwners({ replicaSets, statefulSets, deployments }: NamespaceStores, pod: Pod): Owners | undefined {
  const { namespace } = pod.metadata;
  const { kind, uid } = nativeOwnerOf(pod) ?? {};
  const owner = (kind === 'ReplicaSet' ? replicaSets : statefulSets).in(namespace).getByUid(uid);
  if (owner === undefined || isDeletedWithPods(owner)) return undefined;
  if (controllerOf(owner)?.kind !== 'Deployment') return { owner };
  const deployment = deployments.in(namespace).getByUid(controllerOf(owner)?.uid);
  return deployment && { owner, deployment };
}
