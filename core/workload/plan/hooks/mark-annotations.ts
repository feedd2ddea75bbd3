/** The annotation patches that add and remove marks. A mark records on a pod which move it was chosen for. */

import type { Mark } from '../../../pods/marks.ts';
import { MOVE_ANNOTATION, POD_DELETING_ANNOTATION, UPDATED_ANNOTATION } from '../../../well-known-keys.ts';
import type { Move } from '../types.ts';

/**
 * `POD_DELETING_ANNOTATION` makes autoscalers ignore a chosen pod. A post-update mark omits it, because the pod stays.
 */
export const buildMarkAnnotations = (mark: Mark): Record<string, string> =>
  mark.kind === 'updated'
    ? { [UPDATED_ANNOTATION]: JSON.stringify(mark) }
    : { [MOVE_ANNOTATION]: JSON.stringify(mark), [POD_DELETING_ANNOTATION]: 'true' };

/** Removes a scale-in or update mark. */
export const REMOVE_MOVE_MARK: Readonly<Record<string, null>> = {
  [MOVE_ANNOTATION]: null,
  [POD_DELETING_ANNOTATION]: null,
};

/** Also removes the post-update mark. */
export const REMOVE_ALL_MARKS: Readonly<Record<string, null>> = { ...REMOVE_MOVE_MARK, [UPDATED_ANNOTATION]: null };

/** Adds the move's `postUpdateMark`, if it has one, to the body of its patch. */
export function withPostUpdateMark(body: object, move: Move): object {
  if (!('uid' in move) || move.postUpdateMark === undefined) return body;
  const { metadata } = body as { metadata?: { annotations?: object } };
  const annotations = { ...metadata?.annotations, ...buildMarkAnnotations(move.postUpdateMark) };
  return { ...body, metadata: { ...metadata, annotations } };
}
