/** Carries out the steps of core/backups/worlds/move.ts with the user's permissions. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  copyIdOf,
  describeWayOn,
  MOVE,
  type Move,
  type MoveObservation,
  type MoveWrite,
  moveKeys,
  nameFor,
  planMove,
  readMove,
} from '../../../core/backups/worlds/move.ts';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { compareAge } from '../../../core/restic/backup.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError, isApiServerOutage } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import {
  computeNodeBackups as backups,
  persistentVolumeClaims as claims,
  nodes,
  pods,
  type ResourceType,
  persistentVolumes as volumes,
} from '../../../kubernetes/resource-types.ts';
import { canI } from '../../../kubernetes/self-review.ts';
import { goneNode } from './placement.ts';
import { buildBackup, requestStop } from './stop.ts';

const POLL_MS = 1_000;

const PERMISSIONS: [ResourceType, string[]][] = [
  [volumes, ['get', 'patch']],
  [claims, ['get', 'create', 'patch', 'delete']],
  [backups, ['get', 'create', 'patch', 'delete']],
  // The admission policy for backups asks for these.
  [pods, ['create', 'patch']],
];

/** So that no server is stopped for a move that cannot end. @throws UserFacingError */
export async function assertMayMove(client: KubernetesClient, moves: readonly Move[]): Promise<void> {
  const missing = new Set<string>();
  for (const each of new Set(moves.map(({ namespace }) => namespace)))
    for (const [{ group, plural: resource, namespaced }, verbs] of PERMISSIONS)
      for (const verb of verbs)
        if (!(await canI(client, { verb, group, resource, namespace: namespaced ? each : undefined })))
          missing.add(`${verb} ${resource}${namespaced ? ` in ${each}` : ''}`);
  if (missing.size > 0) throw new UserFacingError(`Nothing was moved, because you may not ${[...missing].join(', ')}`);
}

export interface MoveOptions {
  repository: string | undefined;
  timeoutMs: number;
  onProgress(text: string): void;
  pause?: () => Promise<void>;
  plan?: typeof planMove;
}

/** Makes one attempt, after it has cleaned up an earlier one that failed. Returns the result. @throws UserFacingError */
export async function moveWorld(client: KubernetesClient, move: Move, options: MoveOptions): Promise<string> {
  const { timeoutMs, onProgress, pause = () => delay(POLL_MS), plan = planMove } = options;
  const deadline = performance.now() + timeoutMs;
  let hasTried = false;
  let shown: string | undefined;
  let result: string | undefined;
  let failure: UserFacingError | undefined;
  const show = (text: string): void => {
    if (text !== shown) onProgress(text);
    shown = text;
  };
  do {
    try {
      const observation = await observe(client, move);
      const { text, state, writes = [] } = plan(observation);
      // The response to the last write was lost.
      if (result !== undefined && observation.copy === undefined) return result;
      if (failure !== undefined && state !== 'Undoing') throw failure;
      if (state === 'Stuck') throw new UserFacingError(text);
      if (state === 'Moved') result = text;
      else show(state === 'Undoing' ? 'Cleaning up after a failed attempt' : text);
      hasTried ||= state === undefined || observation.claim?.metadata.uid !== move.uid;
      if (state === 'Undoing' && hasTried) failure ??= new UserFacingError(text);
      for (const each of writes) await write(client, each, observation, options.repository);
      if (state === 'Moved') return text;
      if (failure !== undefined) throw failure;
      if (writes.length > 0) continue;
    } catch (error) {
      if (isApiServerOutage(error)) show(`Waiting for the API server: ${formatErrorLine(error)}`);
      else if (!isApiError(error)) throw error;
      else if (!isApiError(error, 'conflict', 'notFound', 'alreadyExists'))
        throw new UserFacingError(`${formatErrorLine(error)}. To go on, run this command again.`, { cause: error });
    }
    await pause();
  } while (performance.now() < deadline);
  throw new UserFacingError(
    `--timeout has passed. The claim stays locked, and its server still stops once it may. ${describeWayOn(move)}`,
  );
}

const isBackupOf = ({ claim }: Move, { metadata, spec }: ComputeNodeBackup): boolean =>
  metadata.labels?.[MOVE] !== undefined && spec.claim === claim;

async function observe(client: KubernetesClient, move: Move): Promise<MoveObservation> {
  const { namespace } = move;
  const find = async <T extends KubernetesObject>(type: ResourceType<T>, name: string | undefined) =>
    name ? await findObject(client, type, type.namespaced ? { namespace, name } : { name }) : undefined;
  const claim = await find(claims, move.claim);
  const temporary = await find(claims, nameFor(move));
  const { items: marked } = await client.list(volumes, { labelSelector: MOVE });
  const recorded = marked.find((each) => readMove(each).uid === move.uid);
  const bound = await find(volumes, temporary?.spec?.volumeName);
  const copy = recorded ?? (bound?.spec?.claimRef?.uid === temporary?.metadata.uid ? bound : undefined);
  const { items: all } = await client.list(backups, { namespace, labelSelector: recorded ? undefined : MOVE });
  return {
    move,
    claim,
    temporary,
    copy,
    backup: all.filter((each) => isBackupOf(move, each)).sort(compareAge)[0],
    backups: all,
    restore: await find(backups, nameFor(move)),
    original: await find(volumes, (recorded ? readMove(recorded).old : claim)?.spec?.volumeName),
    node: (await find(nodes, move.node)) ?? goneNode(move.node),
    pods: recorded ? (await client.list(pods, { namespace })).items : [],
  };
}

async function write(
  client: KubernetesClient,
  change: MoveWrite,
  observation: MoveObservation,
  repository: string | undefined,
): Promise<void> {
  if (!('object' in change)) return await request(client, change.verb, observation, repository);
  const { object } = change;
  const { metadata } = object;
  const type = [claims, volumes, backups].find(({ kind }) => kind === object.kind) as ResourceType;
  if (change.verb === 'patch')
    await client.patch(type, metadata, mergePatch(change.isUnconditional ? {} : metadata, change.body));
  else if (change.verb === 'delete') await client.delete(type, metadata, metadata);
  else await client.create(type, object);
}

async function request(
  client: KubernetesClient,
  verb: 'backUp' | 'restore',
  observation: MoveObservation,
  repository: string | undefined,
): Promise<void> {
  const { move, backup } = observation;
  const { namespace, claim } = move;
  const stop = await requestStop(client, `Move off node ${move.node}`);
  if (verb === 'restore') {
    const name = nameFor(move);
    const restore = { backup: backup!.metadata.name, skipBackup: true };
    const built = buildBackup(
      namespace,
      'move',
      { claim: name, repository: backup!.spec.repository, stop, restore },
      [],
    );
    const metadata = { ...built.metadata, name, annotations: { [MOVE]: copyIdOf(observation) } };
    return void (await client.create(backups, { ...built, metadata }));
  }
  // Two commands that run at once choose the same name.
  const { items } = await client.list(backups, { namespace });
  if (items.some((each) => isBackupOf(move, each))) return;
  const built = buildBackup(namespace, 'move', { claim, repository, stop: { ...stop, hold: true } }, items);
  const { labels, annotations } = moveKeys(move);
  const metadata = { ...built.metadata, labels: { ...built.metadata.labels, ...labels }, annotations };
  await client.create(backups, { ...built, metadata });
}
