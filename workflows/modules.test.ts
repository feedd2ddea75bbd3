/** All workflow runs in a process share their modules (see `bundleWorkflows`), so modules must not hold mutable state. */
import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const IMPORT = /^(?:import|export) (?!type )[^;]*? from '(\.[^']+)';/gms;

/** Returns the source of every transitively imported module by URL. Type-only imports are skipped. */
function collectModules(url: URL, sources = new Map<string, string>()): Map<string, string> {
  if (sources.has(url.href) || !existsSync(url)) return sources;
  const text = readFileSync(url, 'utf8');
  sources.set(url.href, text);
  for (const [, path = ''] of text.matchAll(IMPORT)) collectModules(new URL(path, url), sources);
  return sources;
}

/**
 * Matches only unindented, module-level declarations. A WeakMap is allowed, because other runs cannot reach its keys.
 */
const STATE_PATTERNS = [
  { what: 'a mutable variable', pattern: /^(?:export )?(?:let|var) /m },
  {
    what: 'an initially empty Map or Set',
    pattern: /^(?:export )?const \w+(?::[^=]+)? = new (?:Map|Set)(?:<[^=]*>)?\(\)/m,
  },
  { what: 'an initially empty array or object', pattern: /^(?:export )?const \w+(?::[^=]+)? = (?:\[\]|\{\});/m },
  {
    what: 'a global or sticky regular expression',
    pattern: /^(?:export )?const \w+ = \/.*\/[a-z]*[gy][a-z]*;/m,
  },
];

it.each(STATE_PATTERNS)('no workflow module declares $what', ({ pattern }) => {
  const modules = collectModules(new URL('index.ts', import.meta.url));
  expect(modules.size).toBeGreaterThan(60);
  expect([...modules].filter(([, text]) => pattern.test(text)).map(([href]) => href)).toEqual([]);
});
