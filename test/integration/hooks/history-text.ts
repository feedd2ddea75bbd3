/** Returns all text in a workflow history, with payloads decoded, to search for leaked Secrets. */
export function extractHistoryText(value: unknown): string {
  if (typeof value === 'string') return value;
  if (value instanceof Uint8Array) return Buffer.from(value).toString('utf8');
  if (typeof value !== 'object' || value === null) return '';
  return Object.values(value).map(extractHistoryText).join('\n');
}
