import { readFileSync } from 'node:fs';
import { hotPatchConfigOf } from '../../core/hot-patch/config.ts';
import { withLoader } from '../../core/hot-patch/loader-pod.ts';
import type { Revision } from '../../core/workload/plan/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Ports } from '../ports.ts';

/** Every pod stores the script, so comment lines and indentation are removed. */
const script = readFileSync(new URL('loader.sh', import.meta.url), 'utf8').replaceAll(/^\s*(#.*\n\s*)*/gm, '');

/** Adds the hot patch loader to a new pod if its revision asks for it. */
export function injectLoader(pod: Pod, { template }: Revision, { busyboxImage }: Pick<Ports, 'busyboxImage'>): Pod {
  const config = hotPatchConfigOf(template);
  return config === undefined ? pod : withLoader(pod, config, { script, busyboxImage });
}
