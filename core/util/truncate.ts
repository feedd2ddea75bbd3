/**
 * Truncates `text` to at most `length` UTF-16 code units, ending in an ellipsis if anything was removed. The result
 * never contains a lone surrogate, which cannot be encoded as UTF-8 and therefore cannot be sent to Temporal.
 */
export function truncateText(text: string, length: number): string {
  if (text.length <= length) return text.toWellFormed();
  const head = text.slice(0, length - 1).replace(/[\uD800-\uDBFF]$/, '');
  return `${head.toWellFormed()}…`;
}

/** `a, b, c and 7 more`. `format` is called only for the items that are shown. With `total`, `items` may lack the others. */
export function truncateList<T>(
  items: readonly T[],
  count: number,
  format: (item: T) => string = String,
  total = items.length,
): string {
  const shown = items.slice(0, count).map(format).join(', ');
  return total > count ? `${shown} and ${total - count} more` : shown;
}
