/** The `holdfast.dev/suspend` annotation, an emergency stop for all moves. */
import type { ObjectMeta } from '../crds/kubernetes.ts';
import { SUSPEND_ANNOTATION } from './well-known-keys.ts';

/** Any non-empty value except `"false"` suspends, so that a "yes" typed in an emergency also works. */
export function isSuspended({ annotations }: Pick<ObjectMeta, 'annotations'>): boolean {
  const value = annotations?.[SUSPEND_ANNOTATION];
  return value !== undefined && value !== '' && value !== 'false';
}
