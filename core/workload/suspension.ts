/** The brake of a person in need: the annotation `holdfast.dev/suspend` (decision 8). */
import type { ObjectMeta } from '../../crds/kubernetes.ts';
import { SUSPEND_ANNOTATION } from '../well-known-keys.ts';

/** Whatever else than `"false"` stands in it: who writes "yes" in an emergency means it, too. */
export function isSuspended({ annotations }: Pick<ObjectMeta, 'annotations'>): boolean {
  const value = annotations?.[SUSPEND_ANNOTATION];
  return value !== undefined && value !== '' && value !== 'false';
}
