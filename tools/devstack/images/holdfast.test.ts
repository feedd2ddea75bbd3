import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { RESTIC_VERSION } from '../binaries.ts';
import { IMAGE_USER } from './build.ts';
import { holdfastImage } from './holdfast.ts';

const lines = readFileSync(new URL('../../../Dockerfile', import.meta.url), 'utf8').split('\n');

test('the Dockerfile has the restic of npm run image', () => {
  expect(lines).toContain(`ARG RESTIC=docker.io/restic/restic:${RESTIC_VERSION}`);
});

test('the Dockerfile has the user, command and environment of npm run image', () => {
  expect(lines.filter((line) => /^(ENV|USER|ENTRYPOINT|CMD) /.test(line))).toEqual([
    ...Object.entries(holdfastImage.env ?? {}).map(([name, value]) => `ENV ${name}=${value}`),
    `USER ${IMAGE_USER}`,
    `ENTRYPOINT ${JSON.stringify(holdfastImage.entrypoint)}`,
    `CMD ${JSON.stringify(holdfastImage.cmd)}`,
  ]);
});
