/** Types the commands of docs/getting-started.md, and expects the output that it shows. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { findFreeRange } from '../../../tools/devstack/ports.ts';
import { withScratch } from '../../../tools/devstack/scratch.ts';
import { Demo, ROOT, runInShell } from './demo-process.ts';
import { findMissingLines, listSessions } from './shown-output.ts';

const MANIFEST = 'examples/first-canary/gamedeployment.yaml';
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

/** Other tests run demos at the same time. */
async function copyManifestWithFreePorts(folder: string): Promise<void> {
  const from = await findFreeRange(7810, 20);
  mkdirSync(dirname(join(folder, MANIFEST)), { recursive: true });
  writeFileSync(join(folder, MANIFEST), read(MANIFEST).replace('7810, to: 7829', `${from}, to: ${from + 19}`));
}

test('each command of the guide prints what the guide shows', async () => {
  const [start, ...sessions] = listSessions(read('docs/getting-started.md'));
  expect(start?.commands).toEqual(['npm run demo -- --cluster']);
  expect(sessions.flatMap(({ commands }) => commands)).toContain('holdfast abort gd/arena');
  const demo = new Demo('--cluster');
  await demo.waitForLine('Ctrl-C stops everything');
  expect(findMissingLines(start?.shown ?? '', demo.lines.join('\n'))).toEqual([]);
  const source = await demo.waitForLine('  . /');
  await withScratch(async (folder) => {
    await copyManifestWithFreePorts(folder);
    const type = (command = '') => runInShell(`${source}; ${command}`, folder);
    for (const { commands, shown } of sessions) {
      const [action, check] = commands;
      const printed = await type(action);
      // A reader looks again if the rollout has not got that far yet.
      await expect.poll(async () => findMissingLines(shown, printed + (await type(check)))).toEqual([]);
    }
    const spec = { selector: { matchLabels: { app: 'world' } }, players: { protocol: 'A2S', port: 27015 } };
    const guard = { apiVersion: 'holdfast.dev/v1alpha1', kind: 'PlayerGuard', metadata: { name: 'world' }, spec };
    await type(`echo '${JSON.stringify(guard)}' | kubectl apply -f -`);
    await expect.poll(() => type('holdfast get')).toMatch(/playerguard\/world +Not enforced/);
    await type('kubectl delete gd/arena');
    await expect.poll(() => type('kubectl get pods,controllerrevisions --output=name')).toBe('');
  });
});
