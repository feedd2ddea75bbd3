import type { Pod } from '../../crds/kubernetes.ts';
import { eventually } from './eventually.ts';

/**
 * Deletes the pods that a name or a `--selector` selects, and waits until their UIDs are gone. kubectl's own wait can take
 * a StatefulSet's replacement for the pod, because it has the same name, and then never ends.
 */
export async function deletePods(user: { kubectl(...args: string[]): Promise<string> }, which: string): Promise<void> {
  const listUids = async (): Promise<unknown[]> => {
    const filter = which.startsWith('--') ? which : `--field-selector=metadata.name=${which}`;
    const { items }: { items: Pod[] } = JSON.parse(await user.kubectl('get', 'pods', filter, '--output=json'));
    return items.map(({ metadata }) => metadata.uid);
  };
  const deleted = await listUids();
  await user.kubectl('delete', 'pods', which, '--wait=false');
  await eventually(`pods ${which} are gone`, listUids, { until: (uids) => !uids.some((uid) => deleted.includes(uid)) });
}
