/** Turns a JSON response into the `result` of a `web` metric. See docs/reference/hook-providers.md#several-values. */
import type { Conditions } from './condition.ts';
import type { Value } from './expression/syntax.ts';
import { parseJsonPath, readJsonPath, selectJsonPath } from './json-path.ts';
import { findResultUse } from './result-use.ts';

/** `noData` says why the response is no evidence. @throws JsonPathError */
export function readWebResult(
  jsonPath: string,
  document: unknown,
  conditions: Conditions,
): { value: Value } | { noData: string } {
  const path = parseJsonPath(jsonPath);
  const asText = (): { value: string } => ({ value: readJsonPath(path, document, conditions.dialect) });
  const { readsItems, needsCount, isCounted } = findResultUse(conditions);
  const selection = readsItems || isCounted ? selectJsonPath(path, document, isCounted) : undefined;
  if (selection === undefined) return asText();
  const { values, isSingle, gap } = selection;
  const isList = readsItems || (needsCount && !isSingle);
  if (!isList) return values.length === 0 && gap === undefined ? { value: '' } : asText();
  if (gap !== undefined) return { noData: gap };
  // `all` and `none` are true for an empty list, so only a condition that counts may judge one.
  if (values.length === 0 && !isCounted) return { noData: 'no item passes the filter' };
  return { value: isSingle ? (values[0] ?? null) : values };
}
