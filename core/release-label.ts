import type { KubernetesObject } from '../crds/kubernetes.ts';
import { RELEASE_LABEL } from './well-known-keys.ts';

/** The name in the release label. Empty without one. */
export const releaseOf = ({ metadata }: Pick<KubernetesObject, 'metadata'>): string =>
  metadata.labels?.[RELEASE_LABEL] ?? '';

/** The label is enough, whether or not its Release exists. An empty value names none. */
export const hasReleaseLabel = ({ metadata }: Pick<KubernetesObject, 'metadata'>): boolean =>
  Boolean(metadata.labels?.[RELEASE_LABEL]);
