/** Builds the patches of `holdfast set image` and `holdfast restart`. */

import { UserFacingError } from '../core/errors.ts';
import { RESTARTED_AT } from '../core/pods/in-place/diff.ts';
import { formatRfc3339, parseTimestampMs } from '../core/util/timestamps.ts';
import type { GameWorkload } from '../crds/game-workload.ts';
import { type JsonPatchOperation, mergePatch, type Patch } from '../kubernetes/patches.ts';

export interface TemplateEdit {
  /** Absent if the template already has these values. */
  patch?: Patch;
  /** One line per change. */
  changes: string[];
}

const ALL_CONTAINERS = '*';

/** Maps container names to images. @throws UserFacingError with exit code 2 for a malformed or repeated argument. */
export function parseImages(args: readonly string[]): Map<string, string> {
  const invalid = (message: string): Error => new UserFacingError(message, { exitCode: 2 });
  if (args.length === 0) throw invalid('Missing image: add <container>=<image> after the workload');
  const images = new Map<string, string>();
  for (const arg of args) {
    const [, name, image] = /^([^=\s]+)=([^=\s]+)$/.exec(arg) ?? [];
    if (name === undefined || image === undefined) throw invalid(`"${arg}" must have the form <container>=<image>`);
    if (images.has(name)) throw invalid(`Container "${name}" is given twice`);
    images.set(name, image);
  }
  return images;
}

export function listContainers({ spec }: GameWorkload): { name: string; image?: string; path: string }[] {
  return (['initContainers', 'containers'] as const).flatMap((list) =>
    (spec.template.spec[list] ?? []).map(({ name, image }, index) => ({
      name,
      image,
      path: `/spec/template/spec/${list}/${index}`,
    })),
  );
}

/**
 * Custom resources take no strategic merge patch, so containers are addressed by index. The patch tests their names, in
 * case the list is edited concurrently. @throws UserFacingError if the template has no such container.
 */
export function setImages(workload: GameWorkload, images: ReadonlyMap<string, string>): TemplateEdit {
  const containers = listContainers(workload);
  const names = containers.map(({ name }) => name);
  const unknown = [...images.keys()].find((name) => name !== ALL_CONTAINERS && !names.includes(name));
  if (unknown !== undefined)
    throw new UserFacingError(`spec.template has no container "${unknown}": it has ${names.join(', ')}`);
  const operations: JsonPatchOperation[] = [{ op: 'test', path: '/metadata/uid', value: workload.metadata.uid }];
  const changes: string[] = [];
  for (const { name, image, path } of containers) {
    const value = images.get(name) ?? images.get(ALL_CONTAINERS) ?? image;
    if (value === image) continue;
    operations.push({ op: 'test', path: `${path}/name`, value: name }, { op: 'add', path: `${path}/image`, value });
    changes.push(`${name}: ${image ?? 'no image'} → ${value}`);
  }
  return changes.length === 0 ? { changes } : { patch: { kind: 'json', operations }, changes };
}

/** Only a later time requests a restart, so this also steps past a time from the same second or from a fast clock. */
export function requestRestart({ metadata, spec }: GameWorkload, nowMs: number): TemplateEdit {
  const previousMs = parseTimestampMs(spec.template.metadata?.annotations?.[RESTARTED_AT]) || 0;
  const time = formatRfc3339(Math.max(nowMs, previousMs + 1_000));
  const template = { metadata: { annotations: { [RESTARTED_AT]: time } } };
  return { patch: mergePatch({ uid: metadata.uid }, { spec: { template } }), changes: [`${RESTARTED_AT}: ${time}`] };
}
