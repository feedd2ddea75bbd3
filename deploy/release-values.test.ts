import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { chartValuesSchema } from './chart-values.ts';
import { VALUES_FILE, withReleaseImages } from './release-values.ts';

const REGISTRY = 'registry.example.com/games';
const original = readFileSync(VALUES_FILE, 'utf8');
const released = withReleaseImages(original, REGISTRY);

test('a released chart names the registry in every image of Holdfast', () => {
  const repositories = [
    ...JSON.stringify({ ...parse(released), trialTemporal: null }).matchAll(/"repository":"([^"]*)"/g),
  ].map(([, name]) => name);
  expect(repositories.sort()).toEqual(['holdfast', 'vm-agent', 'vm-runtime'].map((name) => `${REGISTRY}/${name}`));
});

test("a release keeps Temporal's image, because another would restart it in the upgrade", () => {
  expect(parse(released).trialTemporal).toEqual(parse(original).trialTemporal);
});

test('a released chart leaves the architecture of the controller open', () => {
  expect(parse(released).nodeSelector).toEqual({ 'kubernetes.io/os': 'linux' });
});

test('released values match the schema and keep their comments', () => {
  const commentsOf = (text: string): string[] => text.match(/# .*/g) ?? [];
  expect(chartValuesSchema.safeParse(parse(released)).error).toBeUndefined();
  expect(commentsOf(released)).toEqual(commentsOf(original));
});
