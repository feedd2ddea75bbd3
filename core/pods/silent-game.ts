/** How the sidecar of the Agones SDK reports a game from which it has had no health ping. */
import { AGONES_SDK_PREFIX } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';

/** A `Silence`, until the next ping. With this prefix, the admission policy allows it. */
export const SILENT_ANNOTATION = `${AGONES_SDK_PREFIX}holdfast.silent`;

/** `restarted`: the sidecar's restart has broken the game's streams. `overdue`: the limit of `agonesHealth` has passed. */
export type Silence = 'restarted' | 'overdue';

const silenceOf = ({ metadata }: Pod): string | undefined => metadata.annotations?.[SILENT_ANNOTATION];

/** Such a game might never learn of a new match. */
export const awaitsPing = (pod: Pod): boolean => silenceOf(pod) !== undefined;

export const isPingOverdue = (pod: Pod): boolean => silenceOf(pod) === ('overdue' satisfies Silence);
