import type { KubernetesObject } from '../../../../crds/kubernetes.ts';
import type { EditPreview } from '../../protocol/api.ts';

export interface PlannedEdit extends Omit<EditPreview, 'fingerprint'> {
  /** What must still be the same at the confirmation. Not the generation, because an autoscaler raises it. */
  basis: unknown;
  /** The current revision or version, for a refusal. */
  now: string;
}

/** Called between the read and the write. @throws UserFacingError to stop the edit. */
export type Check = (object: KubernetesObject, planned: PlannedEdit) => void;

export interface EditOptions {
  check: Check;
  dryRun: boolean;
  reason?: string;
}

export const toSentences = (...texts: string[]): string => texts.map((text) => text.replace(/\.?$/, '.')).join(' ');
