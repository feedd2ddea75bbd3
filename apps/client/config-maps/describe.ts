/** Names the contents of ConfigMaps on pages. */
import { isListed, listStatusContents } from '../../../core/config-maps/sources.ts';
import type { Content } from '../../../core/config-maps/template.ts';
import { printable } from '../../../core/util/printable.ts';
import type { WorkloadView } from '../workload/view.ts';
import { isUnsettled } from './live.ts';

/** `rules@3fa9c1d`. The name of the snapshot has the whole hash. */
export const formatContent = ({ configMap, hash = 'none' }: Content): string =>
  printable(`${configMap}@${String(hash).slice(0, 7)}`);

/** `settings@90b1e2f, rules@3fa9c1d (reload, rolled back)`. Empty if the revision has none. */
export function describeConfig(workload: WorkloadView): string {
  const { config } = workload.status ?? {};
  const all = [...(workload.spec.config ?? []).filter(isListed), ...(config?.implicit ?? [])].map(
    ({ configMap, reload }) => {
      const content = listStatusContents(config).find((each) => each.configMap === configMap);
      const notes = [
        reload && 'reload',
        content?.isRolledBack && 'rolled back',
        content && !content.hash && 'unusable',
      ];
      const text = notes.filter(Boolean).join(', ');
      return `${content?.hash ? formatContent(content) : configMap}${text && ` (${text})`}`;
    },
  );
  return `${all.join(', ')}${all.length > 0 && isUnsettled(workload) ? '; the last edit is not recorded yet' : ''}`;
}
