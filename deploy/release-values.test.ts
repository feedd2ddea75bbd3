import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { chartValuesSchema } from './chart-values.ts';
import { VALUES_FILE, withReleaseImages } from './release-values.ts';

const REGISTRY = 'registry.example.com/games';
const original = readFileSync(VALUES_FILE, 'utf8');
const released = withReleaseImages(original, REGISTRY);

test('every image of Holdfast in a released chart is one that the release workflow pushes', () => {
  const workflow = readFileSync(join(import.meta.dirname, '../.github/workflows/release.yml'), 'utf8');
  const pushed = /npm run image -- --push "\$REGISTRY" (.+)/.exec(workflow)?.[1]?.split(' ') ?? [];
  const repositories = [
    ...JSON.stringify({ ...parse(released), trialTemporal: null }).matchAll(/"repository":"([^"]*)"/g),
  ].map(([, name]) => name);
  expect(repositories.sort()).toEqual(pushed.map((name) => `${REGISTRY}/${name}`).sort());
});

test("a release keeps Temporal's image, because another would restart it in the upgrade", () => {
  expect(parse(released).trialTemporal).toEqual(parse(original).trialTemporal);
});

test('the pods of a released chart go to the architecture of its images', () => {
  expect(parse(released).nodeSelector).toEqual({ 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': 'amd64' });
});

test('released values match the schema and keep their comments', () => {
  const commentsOf = (text: string): string[] => text.match(/# .*/g) ?? [];
  expect(chartValuesSchema.safeParse(parse(released)).error).toBeUndefined();
  expect(commentsOf(released)).toEqual(commentsOf(original));
});
