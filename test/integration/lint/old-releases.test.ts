/** What releases before 0.9.0 stored is read in a few known files, and no code exists for their programs. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '..', '..', '..');
const SOURCES = '{activities,apps,core,crds,deploy,kubernetes,workers,workflows}/**/*.{ts,tsx,sh,yaml,tpl,txt,json}';
const EXEMPT = /^workers\/upgrade\/|\/old-formats\.ts$|\.test\.ts$/;
/** Each of these handles something that 0.8.0 has stored. */
const READERS = [
  'apps/vm-agent/prepare.ts',
  'core/compute-node/disks/deletion-default.ts',
  'core/revisions/match-pod-template.ts',
  'core/rollout/types.ts',
  'deploy/chart/templates/admission-webhooks.yaml',
  'workers/leader/lease.ts',
];
/** A bare `0.5` is usually a number, so it counts only after words that lead to a release. */
const OLD_RELEASE =
  /(?<![\w.])0\.[1-8]\.0(?![\w]|\.\d)|(?:Holdfast|[Rr]eleases?|[Bb]efore|[Ss]ince|(?<!default )of|from|by) 0\.[1-8]\b/;

test.each([
  ['The agents before 0.7 ignore this.', true],
  ['0.4.0 accepted such a port.', true],
  ['A pod of 0.2.', true],
  ['An agent of 0.8.0 needs it.', true],
  ['The default of 0.2 is too low for 10.0.1.0/24 in 0.9.0.', false],
])('"%s" names an old release: %s', (text, expected) => {
  expect(OLD_RELEASE.test(text)).toBe(expected);
});

test('only the readers of old data name a release before 0.9.0', () => {
  const paths = globSync(SOURCES, { cwd: ROOT }).filter((path) => !EXEMPT.test(path) && !READERS.includes(path));
  const linesOf = (path: string) => readFileSync(join(ROOT, path), 'utf8').split('\n');
  const found = paths.flatMap((path) =>
    linesOf(path).flatMap((line) => (OLD_RELEASE.test(line) ? `${path}: ${line}` : [])),
  );
  expect(paths).toContain('deploy/chart/values.yaml');
  expect(found).toEqual([]);
});
