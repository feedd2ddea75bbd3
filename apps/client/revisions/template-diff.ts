/** The diff of two revisions as a person reads it. Comment lines stand for the annotations that Holdfast adds to a template. */

import { type ConfigChange, describeConfigChange, readConfigChanges } from '../../../core/config-maps/changes.ts';
import { snapshotName } from '../../../core/config-maps/copies.ts';
import { listContentChanges } from '../../../core/config-maps/keys.ts';
import { contentsOf, toWrittenTemplate } from '../../../core/config-maps/template.ts';
import { updatesInPlace } from '../../../core/kinds.ts';
import { findFleetChange } from '../../../core/pods/declared-values.ts';
import { diffRevisions, listPatchedContainers } from '../../../core/pods/in-place/diff.ts';
import { printable } from '../../../core/util/printable.ts';
import type { PodTemplateSpec } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { measureContent } from '../../../kubernetes/config-maps.ts';
import { createConfigMapReader } from '../config-maps/read.ts';
import type { WorkloadView } from '../workload/view.ts';
import { toYaml } from '../yaml.ts';
import { diffLines } from './diff.ts';
import { describeFleet } from './summary.ts';

export interface Comparison {
  workload: Pick<WorkloadView, 'metadata'> & { spec: Pick<WorkloadView['spec'], 'template' | 'updateStrategy'> };
  from: PodTemplateSpec;
  to: PodTemplateSpec;
}

const MAX_KEYS = 50;

export function readChangedKeys(client: KubernetesClient, { workload, from, to }: Comparison): Promise<ConfigChange[]> {
  const read = createConfigMapReader(client, workload.metadata.namespace);
  return readConfigChanges(from, to, async ({ configMap, hash = '' }) => {
    // An edit of the last seconds has no snapshot yet.
    for (const name of [snapshotName(hash), configMap]) {
      const found = await read(name);
      if (typeof found === 'object' && measureContent(found).hash === hash) return found;
    }
    return undefined;
  });
}

export const readTemplateDiff = async (client: KubernetesClient, comparison: Comparison): Promise<string> =>
  formatTemplateDiff(comparison, await readChangedKeys(client, comparison));

/** Empty if the revisions are equal. */
export function formatTemplateDiff(
  comparison: Comparison,
  changes: ConfigChange[] = listContentChanges(comparison.from, comparison.to),
): string {
  const comments = [
    ...changes.map((change) => describeConfigChange(change, String, MAX_KEYS)),
    ...describeReloadChanges(comparison),
    ...describeFleetChange(comparison),
    ...(changes.length > 0 ? describeContainers(comparison) : []),
  ];
  const lines = diffLines(toYaml(toWrittenTemplate(comparison.from)), toYaml(toWrittenTemplate(comparison.to)));
  return [...comments.map((line) => `# ${printable(line)}`), lines].filter(Boolean).join('\n');
}

const describeFleetChange = ({ from, to }: Comparison): string[] =>
  findFleetChange(from, to) ? [`spec.fleet: ${describeFleet(from)} → ${describeFleet(to)}`] : [];

const describeReloadChanges = ({ from, to }: Comparison): string[] =>
  contentsOf(to)
    .filter(({ configMap, reload }) =>
      contentsOf(from).some((old) => old.configMap === configMap && old.reload !== reload),
    )
    .map(({ configMap, reload = false }) => `ConfigMap ${configMap}: reload becomes ${reload}`);

function describeContainers({ workload, from, to }: Comparison): string[] {
  // No pod ever runs an invalid revision.
  if ([from, to].flatMap(contentsOf).some(({ hash }) => hash === undefined)) return [];
  const type = workload.spec.updateStrategy?.type;
  const diff = diffRevisions(from, to);
  if (diff.kind !== 'images' || !(updatesInPlace(workload) || diff.isFilesOnly)) return ['This needs new pods'];
  const isHot = type === 'HotPatchUpdate' && diff.restarts === undefined;
  const patched = listPatchedContainers(diff);
  const reloaded = (diff.reloads ?? []).filter((name) => !patched.includes(name));
  return [
    ...(patched.length > 0 ? [`Containers that ${isHot ? 'get a new image' : 'restart'}: ${patched.join(', ')}`] : []),
    ...(reloaded.length > 0 ? [`Containers that reload: ${reloaded.join(', ')}`] : []),
  ];
}
