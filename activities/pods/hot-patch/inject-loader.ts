import { readFileSync } from 'node:fs';
import type { NamespaceRules } from '../../../core/pods/added-containers.ts';
import { hotPatchConfigOf } from '../../../core/pods/hot-patch/config.ts';
import { withLoader } from '../../../core/pods/hot-patch/loader-pod.ts';
import { restartsSidecars } from '../../../core/pods/kubelet-features.ts';
import type { Revision } from '../../../core/pods/new-pod.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Ports } from '../../ports.ts';

/** Every pod stores the script, so comment lines and indentation are removed. */
const script = readFileSync(new URL('loader.sh', import.meta.url), 'utf8').replaceAll(/^\s*(#.*\n\s*)*/gm, '');

type LoaderPorts = Pick<Ports, 'busyboxImage' | 'stores'>;

/**
 * Adds the hot patch loader to a new pod if its revision asks for it. The pod's node is not known yet, so any node with
 * an old kubelet calls for the restart probe. Other clusters are spared its cost.
 */
export function injectLoader(
  pod: Pod,
  { template }: Revision,
  { busyboxImage, stores }: LoaderPorts,
  rules: NamespaceRules,
): Pod {
  const config = hotPatchConfigOf(template);
  if (config === undefined) return pod;
  const needsRestartProbe = stores.nodes
    .list()
    .some(({ status }) => !restartsSidecars(status?.nodeInfo?.kubeletVersion));
  return withLoader(pod, config, { script, busyboxImage, needsRestartProbe }, rules);
}
