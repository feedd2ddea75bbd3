/** Reads Releases as earlier releases of Holdfast have stored them. */
import type { ReleaseStatus } from '../../crds/release/status.ts';

/**
 * 0.3.0 accepted keys without a value within a stage's selector, so a completed version may have one. It stays completed,
 * and the key blocks the next version.
 */
export const toleratesBareTerms = ({ completionTime }: ReleaseStatus): boolean => completionTime !== undefined;
