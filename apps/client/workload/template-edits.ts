/** Edits the pod template with the user's credentials, which starts an ordinary rollout. */

import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { itemsOf } from '../../../core/util/plain-json.ts';
import type { Container } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import type { JsonPatchOperation, Patch } from '../../../kubernetes/patches.ts';
import { describeAdmission } from '../release/membership.ts';
import { removeChangeCause } from '../revisions/change-cause.ts';
import { adapterOf, pausedPathOf, readWorkload } from './adapters.ts';
import { warnAboutGitOps } from './gitops.ts';
import { releaseFields } from './release-fields.ts';
import { formatWorkloadName, type WorkloadKey, type WorkloadView } from './view.ts';

export interface TemplateEdit {
  /** Absent if the template already has these values. */
  patch?: Patch;
  /** One line per change. */
  changes: string[];
  warnings?: string[];
}

interface EditResult {
  /** As it was before the edit. */
  workload: WorkloadView;
  /** One line per change. Empty if the template already had these values, and nothing was written. */
  changes: string[];
  /** Why the edit will not reach the pods yet. */
  holds: string[];
  warnings: string[];
}

const ALL_CONTAINERS = '*';

/** @throws UserFacingError if the edit or the API server refuses. */
export async function editTemplate(
  client: KubernetesClient,
  key: WorkloadKey,
  edit: (workload: WorkloadView) => TemplateEdit,
  { dryRun }: { dryRun: boolean },
): Promise<EditResult> {
  const { workload } = await readWorkload(client, key);
  const { patch, changes, warnings = [] } = edit(workload);
  if (patch === undefined) return { workload, changes, holds: [], warnings: [] };
  const { type } = adapterOf(key.kind);
  const after = await client.patch(type, workload.metadata, patch, { dryRun }).catch((cause: unknown) => {
    throw new UserFacingError(`${formatWorkloadName(workload)} was not changed: ${formatErrorLine(cause)}`, { cause });
  });
  const conflicts = dryRun ? [] : await releaseFields(client, type, { before: workload, after });
  return { workload, changes, holds: listHolds(workload), warnings: [...conflicts, ...warnings] };
}

/** Why an edit will not reach the pods yet. */
export function listHolds(workload: WorkloadView): string[] {
  const { currentRevision, updateRevision } = workload.status ?? {};
  return [...describeHolds(workload), ...describeAdmission(workload, currentRevision !== updateRevision)];
}

function describeHolds(workload: WorkloadView): string[] {
  const { paused, type } = workload.spec.updateStrategy ?? {};
  if (paused === true) return [`No pod is updated while ${pausedPathOf(workload)} is true.`];
  return type === 'OnDelete' ? ['The update type is OnDelete: a pod is updated only when you delete it.'] : [];
}

export function listContainers({ spec }: WorkloadView): { name: string; image?: string; path: string }[] {
  return (['initContainers', 'containers'] as const).flatMap((list) =>
    // The CRD does not check `initContainers`.
    (itemsOf(spec.template.spec[list]) as (Container | null)[]).flatMap((container, index) =>
      container?.name
        ? { name: container.name, image: container.image, path: `/spec/template/spec/${list}/${index}` }
        : [],
    ),
  );
}

/**
 * Custom resources take no strategic merge patch, so containers are addressed by index. The patch tests their names, in
 * case the list is edited concurrently. @throws UserFacingError if the template has no such container.
 */
export function setImages(workload: WorkloadView, images: ReadonlyMap<string, string>): TemplateEdit {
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
  operations.push(...removeChangeCause(workload));
  if (changes.length === 0) return { changes };
  return { patch: { kind: 'json', operations }, changes, warnings: warnAboutGitOps(workload) };
}
