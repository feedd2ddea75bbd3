/** A pod that is older than its copies reads the user's ConfigMap, so no abort or rollback takes an edit away from it. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { truncateList } from '../util/truncate.ts';
import { listConfigMapNames } from './references.ts';
import { implicitContentsOf } from './template.ts';

/** `returnsTo` is the stable template during an abort. */
export function describeUnrevertedEdit(
  { status }: GameWorkload,
  pods: readonly Pod[],
  returnsTo: PodTemplateSpec = { spec: { containers: [] } },
): string | undefined {
  for (const { configMap, hash, isRolledBack } of status?.config?.implicit ?? []) {
    const isAborted = implicitContentsOf(returnsTo).some((old) => old.configMap === configMap && old.hash !== hash);
    if (!isAborted && !isRolledBack) continue;
    const readers = pods.filter(({ spec }) => listConfigMapNames(spec).includes(configMap));
    if (readers.length === 0) continue;
    const names = truncateList(readers.map(({ metadata }) => metadata.name).sort(), 5);
    return `Revert ConfigMap ${configMap}. These pods have no copy of it, and still read the edit: ${names}`;
  }
  return undefined;
}
