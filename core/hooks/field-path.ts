/**
 * Field paths for the `kubernetes` provider. In `metadata.annotations.KEY` and `metadata.labels.KEY`, the key may
 * contain dots and slashes. Other fields, such as `status.containerStatuses[0].ready`, are read-only.
 */

import { truncateText } from '../util/truncate.ts';
import { RESERVED_POD_KEYS } from '../well-known-keys.ts';
import { type JsonPath, JsonPathError, parseJsonPath } from './json-path.ts';

export type FieldPath =
  { type: 'metadata'; map: 'annotations' | 'labels'; key: string } | { type: 'field'; jsonPath: JsonPath };

/** The path is invalid or not allowed. */
export class FieldPathError extends Error {
  override readonly name = 'FieldPathError';
}

/** Matches the CRD schema. */
const MAX_LENGTH = 4096;
const MAX_QUOTED_LENGTH = 120;
const METADATA = /^metadata\.(annotations|labels)\.(.+)$/su;
/** A Kubernetes qualified name: an optional DNS prefix and a name. */
const KEY = /^([a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?\/)?[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;
const RESERVED_PREFIX = 'holdfast.dev/';

/** @throws FieldPathError */
export function parseFieldPath(path: string): FieldPath {
  if (path.length > MAX_LENGTH) throw new FieldPathError(`the path is longer than ${MAX_LENGTH} characters`);
  const [, map, key] = METADATA.exec(path) ?? [];
  if (map !== undefined && key !== undefined) {
    if (!KEY.test(key)) throw new FieldPathError(`${quote(key)} is not a key of ${map}`);
    return { type: 'metadata', map: map as 'annotations' | 'labels', key };
  }
  if (path === '' || /[{}*]/.test(path)) throw new FieldPathError(`${quote(path)} is not the path of one field`);
  try {
    return { type: 'field', jsonPath: parseJsonPath(`{.${path}}`) };
  } catch (error) {
    if (!(error instanceof JsonPathError)) throw error;
    throw new FieldPathError(`${quote(path)} is not the path of a field: ${error.message}`);
  }
}

/** Parses a path and checks that hooks may write it. @throws FieldPathError */
export function parsePatchPath(path: string): FieldPath & { type: 'metadata' } {
  const parsed = parseFieldPath(path);
  if (parsed.type !== 'metadata') {
    throw new FieldPathError(`a patch may write metadata.annotations.KEY and metadata.labels.KEY, not ${quote(path)}`);
  }
  if (parsed.key.startsWith(RESERVED_PREFIX) || RESERVED_POD_KEYS.has(parsed.key)) {
    throw new FieldPathError(`${parsed.key} belongs to Holdfast, a hook may not write it`);
  }
  return parsed;
}

const quote = (text: string) => JSON.stringify(truncateText(text, MAX_QUOTED_LENGTH));
