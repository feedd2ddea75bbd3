/** Reads the worlds of a game workload or a guarded one, with their backups and its revisions. */

import { worldIdOf } from '../../../core/backups/worlds/observation.ts';
import { listWriters, workloadOf } from '../../../core/backups/worlds/servers.ts';
import { listOwnClaims } from '../../../core/backups/worlds/stops.ts';
import { findNewReplicaSet } from '../../../core/deployment/find-new-replica-set.ts';
import { withoutHash } from '../../../core/deployment/replica-sets.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { selects } from '../../../core/guards/select.ts';
import { heldOrdinalsOf } from '../../../core/pods/held-ordinals.ts';
import { ordinalPodName } from '../../../core/pods/ordinals.ts';
import { awaitsBackup, isActive, revisionNameOf } from '../../../core/pods/predicates.ts';
import { readWorldRecord } from '../../../core/pods/world-record.ts';
import { listWorlds, listWorldsFor, type World as Volume, worldsOf } from '../../../core/pods/worlds.ts';
import { serverOf } from '../../../core/restic/listed.ts';
import { controllerOf } from '../../../core/util/ownership.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Deployment, StatefulSet } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesObject, Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../../crds/player-guard.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import {
  controllerRevisions,
  deployments,
  persistentVolumeClaims,
  pods,
  replicaSets,
  statefulSets,
} from '../../../kubernetes/resource-types.ts';
import { listBackups } from '../compute-node/read.ts';
import { type Revision, timeOf, type World } from './choice.ts';

export type Guarded = (Deployment | StatefulSet) & { kind: string };

const claimsOf = (volumes: Volume[]): string[] => volumes.flatMap(({ kind, name }) => (kind === 'claim' ? name : []));

/** The claims that `backupOnStop` covers or would cover, by name. Held ordinals are left out. */
export async function readWorlds(client: KubernetesClient, workload: GameWorkload | Guarded): Promise<World[]> {
  const { namespace, name } = workload.metadata;
  const id = `${workload.kind}/${name}`;
  const [backups, claims, all] = await Promise.all([
    listBackups(client, { namespace }),
    client.list(persistentVolumeClaims, { namespace }),
    client.list(pods, { namespace }),
  ]);
  const servers = all.items.filter((pod) => workloadOf(pod) === id && (isActive(pod) || awaitsBackup(pod)));
  const game = workload.kind.startsWith('Game') ? (workload as GameWorkload) : undefined;
  const claimsAt = (place: number): string[] =>
    game ? claimsOf(listWorldsFor(game, ordinalPodName(name, place), game.spec.template.spec)) : [];
  const shared = claimsOf(listWorlds(workload.spec.template.spec));
  const ownAt = (place: number): string[] => claimsAt(place).filter((each) => !shared.includes(each));
  const record = game ? [...readWorldRecord(game)] : [];
  const held = game ? heldOrdinalsOf(game).flatMap(ownAt) : [];
  const known = new Set([...servers.flatMap(listGameClaims), ...record.flatMap(([place]) => ownAt(place))]);
  const byClaim = Map.groupBy(backups, ({ spec }) => spec.claim);
  return claims.items.flatMap((object) => {
    const { name: claim } = object.metadata;
    // Another workload's revisions are no versions of this one.
    const isOwn = (each: ComputeNodeBackup): boolean =>
      each.spec.restore !== undefined || (serverOf(each)?.workload ?? id) === id;
    const own = (byClaim.get(claim) ?? []).filter((each) => isOfWorld(each, object) && isOwn(each));
    const hasStopped = own.some(({ status }) => {
      const { isAfterStop, server } = status?.snapshot?.world ?? {};
      return isAfterStop && server?.workload === id;
    });
    if (held.includes(claim) || !(hasStopped || known.has(claim))) return [];
    const running = servers.filter((pod) => claimsOf(worldsOf(pod)).includes(claim));
    const present =
      running.length > 0
        ? running.flatMap((pod) => revisionNameOf(pod) ?? [])
        : record.flatMap(([place, { revision }]) => (claimsAt(place).includes(claim) ? revision : []));
    const neighbors = listWriters(all.items, claim).flatMap((pod) => (workloadOf(pod) === id ? [] : pod.metadata.name));
    return { claim, backups: own.sort((a, b) => timeOf(a) - timeOf(b)), present, neighbors };
  });
}

/** Until the leader has said which claims are the game's own, any of them may be. */
const listGameClaims = (pod: Pod): string[] =>
  listOwnClaims(pod).length > 0 ? listOwnClaims(pod) : claimsOf(worldsOf(pod));

/** Only a snapshot names its world. */
function isOfWorld(backup: ComputeNodeBackup, claim: KubernetesObject): boolean {
  const { uid, namespace, creationTimestamp = '' } = claim.metadata;
  const world = backup.status?.snapshot?.world;
  if (world !== undefined) return world.uuid === worldIdOf(claim) && world.namespace === namespace;
  return worldIdOf(claim) !== uid || timeOf(backup) >= Date.parse(creationTimestamp);
}

export async function listGuarded(client: KubernetesClient, guard: PlayerGuard): Promise<Guarded[]> {
  const { namespace } = guard.metadata;
  const [plain, ordered] = await Promise.all([
    client.list(deployments, { namespace }),
    client.list(statefulSets, { namespace }),
  ]);
  return [
    ...plain.items.map((each) => ({ ...each, kind: deployments.kind })),
    ...ordered.items.map((each) => ({ ...each, kind: statefulSets.kind })),
  ].filter(({ spec }) => selects(guard, spec.template.metadata?.labels));
}

/** `current` is the revision of its template. @throws UserFacingError if that is not known yet. */
export async function readRevisions(
  client: KubernetesClient,
  workload: Guarded,
): Promise<{ revisions: Revision[]; current: string }> {
  const { kind, metadata, status } = workload;
  const { namespace } = metadata;
  const isOwn = (each: KubernetesObject): boolean => controllerOf(each)?.uid === metadata.uid;
  const toRevision = ({ metadata }: KubernetesObject, template: PodTemplateSpec): Revision => ({
    name: metadata.name,
    createdAt: metadata.creationTimestamp ?? '',
    template: withoutHash(template),
  });
  let revisions: Revision[];
  let current: string | undefined;
  if (kind === deployments.kind) {
    const sets = (await client.list(replicaSets, { namespace })).items.filter(isOwn);
    revisions = sets.map((set) => toRevision(set, set.spec.template));
    current = findNewReplicaSet(workload as Deployment, sets)?.metadata.name;
  } else {
    const own = (await client.list(controllerRevisions, { namespace })).items.filter(isOwn);
    revisions = own.map((each) => toRevision(each, fieldsOf(fieldsOf(each.data).spec).template as PodTemplateSpec));
    if (status?.observedGeneration === metadata.generation) current = (workload as StatefulSet).status?.updateRevision;
  }
  if (current !== undefined) return { revisions, current };
  throw new UserFacingError(`${kind.toLowerCase()}/${metadata.name} has no revision for its template yet: try again`);
}
