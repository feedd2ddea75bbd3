/** Points the chart's default images at a registry. The release workflow runs this in its own checkout. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';

export const VALUES_FILE: string = join(import.meta.dirname, 'chart', 'values.yaml');

/** The chart value for each image that a release publishes. Their tags default to the chart's version. */
const VALUE_PATHS: Record<string, string[]> = {
  holdfast: ['image'],
  'vm-agent': ['vm', 'agentImage'],
  'vm-runtime': ['vm', 'runtimeImage'],
};

/** Keeps the comments, because `helm show values` prints them. */
export function withReleaseImages(values: string, registry: string): string {
  const document = parseDocument(values);
  for (const [name, path] of Object.entries(VALUE_PATHS))
    document.setIn([...path, 'repository'], `${registry}/${name}`);
  return document.toString({ lineWidth: 0 });
}

if (import.meta.main) {
  const [registry] = process.argv.slice(2);
  if (!registry) throw new Error('Usage: node release-values.ts REGISTRY');
  writeFileSync(VALUES_FILE, withReleaseImages(readFileSync(VALUES_FILE, 'utf8'), registry));
}
