/** Narrows the selector of a Service to one revision, and widens it again. */
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { Service } from '../../../crds/gateway.ts';
import { HASH_LABEL } from '../replica-sets.ts';

export const hashOf = ({ metadata }: ReplicaSet): string | undefined => metadata.labels?.[HASH_LABEL];

/** Undefined if the Service selects all revisions, or is missing. */
export const pinOf = (service: Service | undefined): string | undefined => service?.spec?.selector?.[HASH_LABEL];

export const isPinnedTo = (service: Service | undefined, set: ReplicaSet | undefined): boolean =>
  set !== undefined && pinOf(service) !== undefined && pinOf(service) === hashOf(set);
