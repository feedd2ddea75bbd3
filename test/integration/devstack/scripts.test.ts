/** The npm scripts must forward every flag. Without `--`, node consumes `--env-file` even after the script name. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const ROOT = new URL('../../..', import.meta.url).pathname;

test('npm run devstack -- --env-file FILE reaches the devstack', async () => {
  const args = ['run', '--silent', 'devstack', '--', '--env-file', '/does/not/exist.env', '--help'];
  const { stdout } = await promisify(execFile)('npm', args, { cwd: ROOT });
  expect(stdout).toContain('--env-file');
});
