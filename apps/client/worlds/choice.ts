/** Chooses the revision and the backups of a rollback with worlds, from what has run on each world. */

import { equalTemplates } from '../../../core/pods/normalize-template.ts';
import { isGoodBackup, serverOf } from '../../../core/restic/listed.ts';
import { isSameVersion } from '../../../core/rollout/skip-steps.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { PodTemplateSpec } from '../../../crds/kubernetes.ts';

export interface World {
  claim: string;
  /** Oldest first. Restores and failed backups are among them. */
  backups: ComputeNodeBackup[];
  /** The revisions that have been given the world since, as by a pod. */
  present: string[];
  /** The pods of other workloads that write to the claim. */
  neighbors?: string[];
}

export interface Revision {
  name: string;
  createdAt: string;
  template: PodTemplateSpec;
}

export interface Versions {
  isSame(a: string, b: string): boolean;
  isNewer(a: string, than: string): boolean;
}

export const timeOf = ({ metadata, status }: ComputeNodeBackup): number =>
  Date.parse(status?.snapshot?.takenAt ?? metadata.creationTimestamp ?? '');

export const revisionOf = (backup: ComputeNodeBackup): string | undefined => serverOf(backup)?.revision;

/** A rollback gives its revision the highest number, so age decides. For a deleted revision, the order of the backups does. */
export function compareVersions(revisions: readonly Revision[], worlds: readonly World[]): Versions {
  const history = { templates: new Map(revisions.map((each) => [each.name, each.template])), isEqual: equalTemplates };
  const isSame = (a: string, b: string): boolean => a === b || isSameVersion(history, a, b);
  const byAge = revisions.toSorted((a, b) => Date.parse(a.createdAt) - Date.parse(b.createdAt));
  const createdMs = (name: string): number =>
    Date.parse(byAge.find((each) => isSame(each.name, name))?.createdAt ?? '');
  const backups = worlds.flatMap((world) => world.backups).sort((a, b) => timeOf(a) - timeOf(b));
  const seen = [
    ...new Set([...backups.flatMap((each) => revisionOf(each) ?? []), ...worlds.flatMap((each) => each.present)]),
  ];
  const indexOf = (name: string): number => seen.findIndex((each) => isSame(each, name));
  return { isSame, isNewer: (a, b) => (createdMs(a) - createdMs(b) || indexOf(a) - indexOf(b)) > 0 };
}

/** The revisions that have written the files of each backup, and those of the claim, with the latest last. */
export function traceWriters({ backups, present }: World): { byBackup: Map<string, string[]>; now: string[] } {
  const byBackup = new Map<string, string[]>();
  let writers: string[] = [];
  for (const backup of backups) {
    const { metadata, spec, status } = backup;
    writers = [...new Set([writers, revisionOf(backup) ?? []].flat().reverse())].reverse();
    byBackup.set(metadata.name, writers);
    if (status?.restore?.phase === 'Completed') writers = byBackup.get(spec.restore?.backup ?? '') ?? writers;
  }
  return { byBackup, now: [...writers, ...present] };
}

export interface Choice {
  /** Undefined if the world has none that fits. */
  backup?: ComputeNodeBackup;
  /** A later backup of the target, which had started on what a newer revision wrote. */
  passedOver?: ComputeNodeBackup;
  /** A newer revision that had run before the chosen backup. */
  reverted?: string;
}

/** Undefined if the world can stay as it is. */
export function chooseBackup(world: World, target: string, { isSame, isNewer }: Versions): Choice | undefined {
  const { byBackup, now } = traceWriters(world);
  const newer = (writers: string[]): string[] => writers.filter((each) => isNewer(each, target));
  const since = newer(now.slice(now.findLastIndex((each) => isSame(each, target)) + 1));
  // A revision that was reverted before the last update is not the one that this rollback undoes.
  const left = since.length > 0 ? since : newer(now);
  const isConverted = (writers: string[] = []): boolean =>
    writers.some((each) => left.some((other) => isSame(each, other)));
  const stops = world.backups.filter(
    (each) => isGoodBackup(each) && each.status?.snapshot?.world?.isAfterStop && isSame(revisionOf(each) ?? '', target),
  );
  const backup = stops.findLast(({ metadata }) => !isConverted(byBackup.get(metadata.name)));
  if (!isConverted(now) && (backup === undefined || isSame(now.at(-1) ?? '', target))) return undefined;
  const [reverted] = newer(byBackup.get(backup?.metadata.name ?? '') ?? []);
  return { backup, passedOver: backup === stops.at(-1) ? undefined : stops.at(-1), reverted };
}

/** For a chart, whose template has `current`. That is the target itself if `helm rollback` has come first. */
export function findEarlierRevision(worlds: readonly World[], current: string, versions: Versions): string | undefined {
  const histories = worlds.map((world) => traceWriters(world).now);
  const others = histories.flatMap((writers) => writers.findLast((each) => !versions.isSame(each, current)) ?? []);
  if (others.some((each) => versions.isNewer(each, current))) return current;
  return others.findLast((each) => !others.some((other) => versions.isNewer(other, each)));
}
