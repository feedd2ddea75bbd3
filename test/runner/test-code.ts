/** The code of a test file: its own, and that of the modules under test/ that it loads. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from './parts.ts';

export interface TestCode {
  /** By path from the root of the checkout. */
  sources: ReadonlyMap<string, string>;
  /** Every module that those sources import, also outside test/. */
  modules: ReadonlySet<string>;
}

const VALUE_IMPORT = /^(?:import|export) (?!type )[^;']*?from '(\.[^']+)';/gm;

export function readTestCode(file: string): TestCode {
  const [sources, modules] = [new Map<string, string>(), new Set([file])];
  // The loop also visits the modules that it adds.
  for (const path of modules) {
    // A missing module is for the test to report.
    if ((path !== file && !path.startsWith('test/')) || !existsSync(join(ROOT, path))) continue;
    const source = readFileSync(join(ROOT, path), 'utf8');
    sources.set(path, source);
    for (const [, target] of source.matchAll(VALUE_IMPORT)) modules.add(join(dirname(path), target!));
  }
  return { sources, modules };
}
