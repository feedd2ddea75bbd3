/**
 * Compares each scenario with its golden trace, which lists the planner's moves and their reasons. If a trace changes,
 * review the difference, then regenerate it with UPDATE_TRACES=1 (see CONTRIBUTING.md).
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { SCENARIOS } from './all.ts';
import { InOrderRunner } from './run-in-order.ts';

const FOLDER = join(import.meta.dirname, 'traces');
const isUpdating = process.env.UPDATE_TRACES === '1';

const tracePath = (name: string): string => join(FOLDER, `${name}.txt`);

function readTrace(name: string): string {
  const file = tracePath(name);
  return existsSync(file) ? readFileSync(file, 'utf8') : `${file} is missing: run with UPDATE_TRACES=1.`;
}

it.each(SCENARIOS)('$name: $title', (scenario) => {
  const { trace, violations } = new InOrderRunner(scenario).run();
  if (isUpdating) writeFileSync(tracePath(scenario.name), trace);
  expect(violations).toEqual([]);
  expect(trace).toBe(readTrace(scenario.name));
});

it('each trace belongs to exactly one scenario', () => {
  const names = SCENARIOS.map(({ name }) => `${name}.txt`);
  const unused = readdirSync(FOLDER).filter((file) => !names.includes(file));
  if (isUpdating) for (const file of unused) rmSync(join(FOLDER, file));
  else expect(unused).toEqual([]);
  expect(new Set(names).size).toBe(names.length);
});
