/** `npm run demo`, which is the quick start of the README and of the site. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Demo, ROOT } from './demo-process.ts';
import { findMissingLines, listSessions } from './shown-output.ts';

const readQuickStart = (page: string) => listSessions(readFileSync(join(ROOT, page), 'utf8'))[0];

test('the demo pauses its canary and waits for its player, as the quick start shows', async () => {
  const demo = new Demo('--yes');
  const dashboardUrl = await demo.waitForUrl('Dashboard: ');
  expect((await fetch(dashboardUrl)).headers.get('content-type')).toContain('text/html');
  await demo.expectSuccess();
  expect(demo.lines).toContain('The rollout ended as Completed.');
  const quickStart = readQuickStart('README.md');
  expect(quickStart?.shown).toContain('waits for its player');
  expect(findMissingLines(quickStart?.shown ?? '', demo.lines.join('\n'))).toEqual([]);
  expect(readQuickStart('docs/README.md')).toEqual(quickStart);
  await expect.poll(() => [...demo.listProcesses(), ...demo.listFolders()]).toEqual([]);
});
