/** Identifies the content of a ConfigMap. Revisions store the result, so it must never change. */
import { createHash } from 'node:crypto';
import type { ConfigMap } from '../crds/kubernetes.ts';

const sorted = (values: Record<string, string> | undefined): [string, string][] =>
  Object.entries(values ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));

/** A CA bundle, or a ConfigMap that a controller maintains. As with a Secret, an edit must reach old pods too. */
function isRotated({ metadata, data = {} }: ConfigMap): boolean {
  const values = Object.values(data);
  return (
    metadata?.ownerReferences?.some(({ controller }) => controller) === true ||
    (values.length > 0 && values.every((value) => /^(?:#.*\n|\s)*-----BEGIN CERTIFICATE-----/.test(value)))
  );
}

export function measureContent(configMap: ConfigMap): {
  hash: string;
  bytes: number;
  keys: string[];
  isRotated?: true;
} {
  const { data, binaryData } = configMap;
  const entries = [sorted(data), sorted(binaryData)];
  const hash = createHash('sha256').update(JSON.stringify(entries)).digest('hex').slice(0, 16);
  const keys = entries.flat().map(([key]) => key);
  const bytes = entries.flat(2).reduce((sum, text) => sum + Buffer.byteLength(text), 0);
  return { hash, keys, bytes, ...(isRotated(configMap) && { isRotated: true }) };
}
