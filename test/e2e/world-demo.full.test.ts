/** `npm run demo -- world`, which starts a real node of its own. */
import { expect, test } from 'vitest';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { run } from '../../tools/devstack/run.ts';
import { S3_PREREQUISITES } from '../../tools/devstack/s3.ts';
import { ROOT } from '../support/commands.ts';
import { describeWith } from '../support/prerequisites.ts';

describeWith([...REAL_NODE_PREREQUISITES, ...S3_PREREQUISITES], 'the world demo', () => {
  test('ends with the old version on its own world', async () => {
    const output = await run(process.execPath, ['--', 'tools/devstack/demo/main.ts', 'world', '--yes'], { cwd: ROOT });
    expect(output).toMatch(/Version 2 runs.*1\.v2.*Version 1 runs, and has found its world intact: castle 1 2 3 4/s);
  });
});
