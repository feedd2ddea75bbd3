/** Checks that the benchmark runs on the devstack. It asserts no speed. */
import { expect, test } from 'vitest';
import { run } from '../../../devstack/run.ts';
import { ROOT } from '../../support/commands.ts';

test('the benchmark creates, updates and deletes pods, and counts their history', async () => {
  const args = ['bench/main.ts', '--parts', 'speed', '--pods', '10', '--json'];
  const { speeds } = JSON.parse(await run(process.execPath, args, { cwd: ROOT }));
  expect(speeds).toHaveLength(3);
  for (const { history } of speeds) expect(history.events).toBeGreaterThan(0);
});
