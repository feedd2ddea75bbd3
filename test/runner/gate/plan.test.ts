import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { shareOf } from '../../support/sampling.ts';
import { ROOT, type TestFile } from '../parts.ts';
import { EMPTY } from '../tally.ts';
import { IN_EVERY_GATE } from './every-gate.ts';
import { planBatches, selectFiles } from './plan.ts';

const PATHS = globSync('test/**/*.test.ts', { cwd: ROOT });
const FILES = PATHS.map((path): TestFile => ({ path, project: 'integration' }));
const threeSeeds = (first: number) => [first, first + 1, first + 2];

test('each listed file exists', () => {
  expect(IN_EVERY_GATE.filter((path) => !PATHS.includes(path))).toEqual([]);
});

test.each([0, 1, 2, 7])('the three gates from seed %i run main paths thrice, and each other file once', (first) => {
  const runs = threeSeeds(first).flatMap((seed) => selectFiles(FILES, seed));
  for (const file of FILES) {
    const isMainPath = !file.path.includes('.full.') || IN_EVERY_GATE.includes(file.path);
    expect(runs.filter((each) => each === file).length, file.path).toBe(isMainPath ? 3 : 1);
  }
});

test.each([1, 2, 3, 4, 11])('any three successive seeds reach each of %i cases, and none gets nothing', (count) => {
  const cases = Array.from({ length: count }, (_, index) => index);
  for (let first = 0; first < 6; first += 1) {
    const shares = threeSeeds(first).map((seed) => shareOf(cases, seed));
    expect(new Set(shares.flat())).toEqual(new Set(cases));
    for (const share of shares) expect([Math.floor(count / 3) || 1, Math.ceil(count / 3)]).toContain(share.length);
  }
});

test('failed files run first, passed files do not run, and a file in rotation is not sampled again', () => {
  const result = (failed: number) => ({ ...EMPTY, failed, commit: 'abc', digest: '', seconds: 1 });
  const files: TestFile[] = [
    { path: 'passed.test.ts', project: 'unit' },
    { path: 'variant.full.test.ts', project: 'shared' },
    { path: 'stopped.test.ts', project: 'e2e' },
    { path: 'failed.full.test.ts', project: 'e2e' },
  ];
  const results = { 'passed.test.ts': result(0), 'stopped.test.ts': null, 'failed.full.test.ts': result(1) };
  expect(planBatches(files, { seed: 1, files: results })).toEqual([
    { project: 'e2e', isSampled: false, paths: ['failed.full.test.ts'] },
    { project: 'e2e', isSampled: true, paths: ['stopped.test.ts'] },
    { project: 'shared', isSampled: false, paths: ['variant.full.test.ts'] },
  ]);
});
