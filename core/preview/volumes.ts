/** What a preview says about the size of claim templates. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { requestedSizeOf } from '../pods/volume-sizes.ts';
import { compareQuantities } from '../util/quantity.ts';

export function warnAboutVolumes(live: GameWorkload | undefined, applied: GameWorkload): string[] {
  if (live === undefined || !isGameStatefulSet(live) || !isGameStatefulSet(applied)) return [];
  return (applied.spec.volumeClaimTemplates ?? []).flatMap((template) => {
    const { name } = template.metadata;
    const before = live.spec.volumeClaimTemplates?.find(({ metadata }) => metadata.name === name);
    if (before === undefined) return [];
    const [from, to] = [before, template].map(requestedSizeOf);
    const growth = compareQuantities(to, from);
    if (growth > 0)
      return `The claims of template ${name} grow from ${from} to ${to} at once, if their StorageClass allows it. That cannot be undone.`;
    return growth < 0
      ? `A volume cannot shrink, so existing claims of template ${name} that are larger than ${to} keep their size.`
      : [];
  });
}
