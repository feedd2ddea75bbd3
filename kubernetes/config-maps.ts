/** Identifies the content of a ConfigMap. Revisions store the result, so it must never change. */
import { createHash } from 'node:crypto';
import type { ConfigMap } from '../crds/kubernetes.ts';

const sorted = (values: Record<string, string> | undefined): [string, string][] =>
  Object.entries(values ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));

export function measureContent({ data, binaryData }: ConfigMap): { hash: string; bytes: number; keys: string[] } {
  const entries = [sorted(data), sorted(binaryData)];
  const hash = createHash('sha256').update(JSON.stringify(entries)).digest('hex').slice(0, 16);
  const keys = entries.flat().map(([key]) => key);
  return { hash, keys, bytes: entries.flat(2).reduce((sum, text) => sum + Buffer.byteLength(text), 0) };
}
