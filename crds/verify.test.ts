import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { generateInto } from './generate.ts';
import { diffGeneratedFiles } from './verify.ts';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'holdfast-verify-test-'));
  await generateInto(root);
});
afterEach(() => rm(root, { recursive: true, force: true }));

test('generation is reproducible', async () => {
  expect(await diffGeneratedFiles(root)).toBe('');
});

test('reports a manually edited file', async () => {
  await writeFile(join(root, 'crds/generated/hookruns.yaml'), 'kind: Changed\n');
  expect(await diffGeneratedFiles(root)).toContain('-kind: Changed');
});

test('reports a file that is no longer generated', async () => {
  await writeFile(join(root, 'crds/generated/forgotten.yaml'), 'kind: Forgotten\n');
  expect(await diffGeneratedFiles(root)).toContain('-kind: Forgotten');
});
