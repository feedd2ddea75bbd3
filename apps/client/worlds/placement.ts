/** Finds the worlds of game workloads and guarded workloads, and which of them `holdfast move` can take off a node. */
import { isDraining } from '../../../core/admission/drains.ts';
import { type Creator, draftPods } from '../../../core/admission/start-wait.ts';
import { MOVE, type Move, readMove } from '../../../core/backups/worlds/move.ts';
import { listWriters } from '../../../core/backups/worlds/servers.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { selects } from '../../../core/guards/select.ts';
import { listPlacedWorlds, staysOn } from '../../../core/pods/local-worlds.ts';
import { mayRunOn, valuesOfNode } from '../../../core/pods/node-pins.ts';
import { isVolumeClaimOf } from '../../../core/pods/volume-claims.ts';
import { describeWorld, listWorlds, type World, worldKey } from '../../../core/pods/worlds.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import { HOSTNAME_LABEL } from '../../../core/well-known-keys.ts';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { listGuardedWorkloads, listReadableGuards } from '../doctor/guards.ts';
import { argsOf, listAll } from '../doctor/resources.ts';
import type { List } from '../doctor/visible.ts';
import { chooseRepository } from './stop.ts';

interface WorkloadWorlds {
  workload: Creator;
  backupOnStop: string | undefined;
  worlds: World[];
  /** The pods of the namespace that are not the workload's. */
  otherPods: Pod[];
  claims: Map<string, PersistentVolumeClaim>;
  volumeOfClaim: (name: string) => PersistentVolume | undefined;
}

export async function listWorkloadWorlds(
  client: KubernetesClient,
  list: List,
  nodes: readonly Node[],
  volumes: readonly PersistentVolume[],
): Promise<WorkloadWorlds[]> {
  const guards = await listReadableGuards(list);
  const guarded = await listGuardedWorkloads(list, guards);
  const workloads = [...(await list(types.gameDeployments)), ...(await list(types.gameStatefulSets)), ...guarded];
  const volumesByName = new Map(volumes.map((each) => [each.metadata.name, each]));
  const found: WorkloadWorlds[] = [];
  for (const [namespace, group] of Map.groupBy(workloads, ({ metadata }) => metadata.namespace)) {
    const pods = await listAll(client, types.pods, namespace);
    const listed = await listAll(client, types.persistentVolumeClaims, namespace);
    const claims = new Map(listed.map((each) => [each.metadata.name, each]));
    const volumeOfClaim = (name: string) => volumesByName.get(claims.get(name)?.spec?.volumeName ?? '');
    for (const workload of group) {
      const { spec } = workload;
      const isOwn = ({ metadata }: Pod): boolean => matchesLabelSelector(spec.selector, metadata.labels);
      const specs = [...pods.filter(isOwn), ...draftPods(workload)].map((each) => each.spec);
      // Those of ordinals that are scaled in have no pod.
      const kept = [...claims.keys()].flatMap((name): World[] =>
        isVolumeClaimOf(workload as GameStatefulSet, name) ? [{ kind: 'claim', name, volume: '' }] : [],
      );
      const guard = guards.find(
        (each) => each.metadata.namespace === namespace && selects(each, spec.template.metadata?.labels),
      );
      const { backupOnStop } = 'backupOnStop' in spec ? spec : (guard?.spec ?? {});
      const worlds = [...listPlacedWorlds(specs, nodes), ...kept];
      found.push({
        workload,
        backupOnStop,
        worlds,
        claims,
        volumeOfClaim,
        otherPods: pods.filter((pod) => !isOwn(pod)),
      });
    }
  }
  return found;
}

/** What is known of a node whose Node is gone. */
export const goneNode = (name: string): Node => ({ metadata: { name, labels: { [HOSTNAME_LABEL]: name } } });

export interface Survey {
  node: Node | undefined;
  moves: (Move & { repository: string | undefined; isBegun: boolean })[];
  /** A line for each world that cannot be moved. */
  refusals: string[];
}

/** Without `namespace`, it covers all. @throws UserFacingError if nothing is known of the node. */
export async function surveyNode(
  client: KubernetesClient,
  { node: name, namespace: scope, repository: flag }: { node: string; namespace?: string; repository?: string },
): Promise<Survey> {
  const list: List = (type) => listAll(client, type, scope);
  const nodes = await listAll(client, types.nodes);
  const node = nodes.find(({ metadata }) => metadata.name === name);
  const volumes = await listAll(client, types.persistentVolumes);
  const begun = new Map<string, Survey['moves'][number]>();
  for (const backup of await listAll(client, types.computeNodeBackups, scope, MOVE)) {
    const { node = '', uid = '' } = readMove(backup);
    const [{ namespace = '' }, { claim = '', repository }] = [backup.metadata, backup.spec];
    begun.set(`${namespace}/${claim}`, { node, namespace, claim, uid, repository, isBegun: true });
  }
  for (const { node = '', namespace = '', claim, uid = '' } of volumes.map(readMove)) {
    const key = `${namespace}/${claim}`;
    if (claim !== undefined && namespace === (scope ?? namespace))
      begun.set(key, { node, namespace, claim, uid, repository: begun.get(key)?.repository, isBegun: true });
  }
  const moves = new Map([...begun].filter(([, move]) => move.node === name));
  const refusals = new Set<string>();
  const others = nodes.filter((each) => each !== node && !isDraining(each));
  for (const each of await listWorkloadWorlds(client, list, nodes, volumes)) {
    const { namespace = '' } = each.workload.metadata;
    const staying = each.worlds.filter((world) => staysOn(world, each.volumeOfClaim, node ?? goneNode(name)));
    if (staying.length === 0) continue;
    const { backupOnStop } = each;
    const chosen = await chooseRepository(client, namespace, backupOnStop ? undefined : flag, backupOnStop).catch(
      (error: unknown) => (error instanceof UserFacingError ? error : Promise.reject(error)),
    );
    const [repository, noRepository] = typeof chosen === 'string' ? [chosen] : [undefined, chosen.message];
    for (const world of staying) {
      const key = `${namespace}/${world.name}`;
      const earlier = begun.get(key);
      if (earlier?.node === name) {
        earlier.repository ??= repository;
        continue;
      }
      const problem =
        (earlier && `its move has not ended. Run holdfast move --node ${earlier.node} -n ${namespace}`) ??
        (node ? findObstacle(each, world, staying, others) : 'its node is gone. Use holdfast restore') ??
        noRepository;
      const uid = each.claims.get(world.name)?.metadata.uid ?? '';
      if (problem) refusals.add(`Cannot move ${describeWorld(world)} of ${argsOf(each.workload)}: ${problem}.`);
      else moves.set(key, { node: name, namespace, claim: world.name, uid, repository, isBegun: false });
    }
  }
  if (!node && moves.size + refusals.size === 0) throw new UserFacingError(`--node: there is no node ${name}`);
  return { node, moves: [...moves.values()], refusals: [...refusals] };
}

function findObstacle(
  { workload, claims, otherPods }: WorkloadWorlds,
  world: World,
  staying: readonly World[],
  others: readonly Node[],
): string | undefined {
  const claim = world.kind === 'claim' ? claims.get(world.name) : undefined;
  if (claim === undefined) return 'it is a hostPath directory. Copy it by hand';
  if (claim.spec?.volumeMode === 'Block') return 'it has no file system';
  if (claim.metadata.annotations?.['pv.kubernetes.io/bound-by-controller'] === undefined)
    return 'its manifest sets the immutable spec.volumeName, so it could not be applied again';
  const [writer] = listWriters(otherPods, world.name);
  if (writer !== undefined) return `pod ${writer.metadata.name} writes to it too. Stop that first`;
  const targets = others.filter((node) => mayRunOn(workload.spec.template.spec, valuesOfNode(node)));
  if (targets.length === 0) return 'the workload can run on no other node that is not cordoned';
  const local = new Set(staying.filter(({ kind }) => kind === 'claim').map(worldKey));
  const isOneOfSeveral = draftPods(workload).some(({ spec }) => {
    const keys = new Set(listWorlds(spec).map(worldKey)).intersection(local);
    return keys.size > 1 && keys.has(worldKey(world));
  });
  return isOneOfSeveral && targets.length > 1
    ? 'its pod has several local claims, which could land on different nodes. Cordon all other nodes but one'
    : undefined;
}
