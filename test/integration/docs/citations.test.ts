/** Messages, comments and the chart send people to the manual. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../support/commands.ts';
import { anchorsOf } from './anchors.ts';

/** The site's test makes pages of its own. */
const FILES = [':!*.md', ':!test/replay/histories', ':!test/integration/docs/site.full.test.ts'];

test('each page and heading that the code names exists', () => {
  const pattern = 'docs/[a-z0-9/-]+\\.md(#[a-z0-9-]+)?';
  const found = execFileSync('git', ['grep', '-Eo', pattern, '--', ...FILES], { cwd: ROOT, encoding: 'utf8' });
  const citations = found.trim().split('\n');
  const isBroken = (citation: string) => {
    const [page = '', anchor] = citation.split(':').at(-1)!.split('#');
    const path = join(ROOT, page);
    return !existsSync(path) || (anchor !== undefined && !anchorsOf(readFileSync(path, 'utf8')).includes(anchor));
  };
  expect(citations.length).toBeGreaterThan(100);
  expect(citations.filter(isBroken)).toEqual([]);
});
