/** Reads the change causes of revisions. */
import { truncateText } from '../../core/util/truncate.ts';
import { CHANGE_CAUSE_ANNOTATION } from '../../core/well-known-keys.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { printable } from '../compute-node/status-text.ts';

const MAX_LENGTH = 200;

/** One line of plain text. Undefined if the ControllerRevision or ReplicaSet has no cause. */
export const readChangeCause = ({ metadata }: KubernetesObject): string | undefined =>
  truncateText(printable(metadata.annotations?.[CHANGE_CAUSE_ANNOTATION]), MAX_LENGTH) || undefined;
