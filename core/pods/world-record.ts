/** Reads and writes `status.newerWorlds`, which outlasts the pods that it is about. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { PodSpec } from '../../crds/kubernetes.ts';
import type { WorldGroup } from '../../crds/worlds.ts';
import { isGameStatefulSet, resolveReplicas } from '../kinds.ts';
import { truncateList } from '../util/truncate.ts';
import { heldOrdinalsOf, releasedOrdinalsOf, withKeptReplicas } from './held-ordinals.ts';
import { firstOrdinals, ordinalOf, ordinalPodName } from './ordinals.ts';
import { describeWorld, listWorldsFor } from './worlds.ts';

export type WorldEntry = Omit<WorldGroup, 'ordinals'>;

/** By the place of the pods that run on a world: an ordinal, or `SHARED`. */
export type WorldRecord = Map<number, WorldEntry>;

/** All pods of a GameDeployment have the same volumes. */
const SHARED = -1;
const MAX_NAMED = 3;

export const placeOf = (workload: GameWorkload, pod: string): number =>
  (isGameStatefulSet(workload) ? ordinalOf(workload.metadata.name, pod) : undefined) ?? SHARED;

export const listPlaces = (workload: GameWorkload): number[] =>
  isGameStatefulSet(workload)
    ? firstOrdinals(resolveReplicas(withKeptReplicas(workload).spec), new Set(workload.spec.reserveOrders))
    : [SHARED];

/** Whether the workload has a world that older versions must stay away from. */
export const protectsWorlds = (workload: GameWorkload, spec: PodSpec = workload.spec.template.spec): boolean =>
  workload.spec.updateStrategy?.oldVersionsReadWorlds !== true && listWorldsFor(workload, '', spec).length > 0;

function parseOrdinals(text: string): number[] {
  return text.split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, index) => first + index);
  });
}

/** A rollout goes through the ordinals in order, so thousands of them make a few ranges. */
function formatOrdinals(sorted: number[]): string {
  const starts = sorted.filter((ordinal, index) => sorted[index - 1] !== ordinal - 1);
  const ends = sorted.filter((ordinal, index) => sorted[index + 1] !== ordinal + 1);
  return starts.map((start, index) => (start === ends[index] ? start : `${start}-${ends[index]}`)).join();
}

export const readWorldRecord = ({ status }: GameWorkload): WorldRecord =>
  new Map(
    status?.newerWorlds?.flatMap(({ ordinals, ...entry }) =>
      (ordinals === undefined ? [SHARED] : parseOrdinals(ordinals)).map((place) => [place, entry] as const),
    ),
  );

export function toNewerWorlds(record: WorldRecord): WorldGroup[] | undefined {
  const sorted = [...record].sort(([a], [b]) => a - b);
  const groups = [...Map.groupBy(sorted, ([, { revision, unstarted }]) => `${revision} ${unstarted}`).values()];
  if (groups.length === 0) return undefined;
  return groups.map((group) => {
    const [place, entry] = group[0]!;
    return place === SHARED ? entry : { ...entry, ordinals: formatOrdinals(group.map(([each]) => each)) };
  });
}

/** Such as `the claim data-world-0, the claim data-world-1`. Empty without places. */
export function nameWorlds(
  workload: GameWorkload,
  places: Iterable<number>,
  spec = workload.spec.template.spec,
): string {
  const sorted = [...new Set(places)].sort((a, b) => a - b);
  const pods = sorted.slice(0, MAX_NAMED).map((place) => ordinalPodName(workload.metadata.name, place));
  const byPod = pods.map((pod) => new Set(listWorldsFor(workload, pod, spec).map(describeWorld)));
  const names = [...new Set(byPod.flatMap((each) => [...each]))];
  // Each further pod has as many worlds of its own as the second one.
  const ownCount = byPod[1]?.difference(byPod[0]!).size ?? 0;
  return truncateList(names, MAX_NAMED, String, names.length + (sorted.length - pods.length) * ownCount);
}

/** Undefined unless the workload has `backupOnStop`. */
export const rollbackWithWorldsCommand = ({ kind, metadata, spec }: GameWorkload): string | undefined =>
  spec.backupOnStop &&
  `holdfast rollback ${kind.toLowerCase()}/${metadata.name} -n ${metadata.namespace} --with-worlds`;

/** The warning for whoever aborts or rolls back. `revision` is not the template's. Undefined if no world would go back. */
export function warnAboutReturn(
  workload: GameWorkload,
  revision = workload.status?.currentRevision,
): string | undefined {
  if (!protectsWorlds(workload)) return undefined;
  const record = readWorldRecord(workload);
  const places = [
    ...record.keys(),
    ...(revision === workload.status?.currentRevision ? [] : listPlaces(workload)),
  ].filter((place) => record.get(place)?.revision !== revision && !heldOrdinalsOf(workload).includes(place));
  const names = nameWorlds(workload, places);
  if (!names) return undefined;
  const warning = `This starts ${revision} on ${names}. It may not read what a newer version has written there.`;
  const command = rollbackWithWorldsCommand(workload);
  return command ? `${warning} To restore its backups too, use \`${command} --to-revision ${revision}\`.` : warning;
}

/** The same for an abort, which returns released ordinals to revisions of their own. */
export function warnAboutWorldsOfAbort(workload: GameWorkload): string | undefined {
  const record = readWorldRecord(workload);
  if (!releasedOrdinalsOf(workload.status).some(({ ordinal }) => record.has(ordinal))) return warnAboutReturn(workload);
  return `This starts older versions on ${nameWorlds(workload, record.keys())}. They may not read what newer ones have written there.`;
}
