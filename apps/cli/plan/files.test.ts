import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readDocuments } from './files.ts';

const root = mkdtempSync(join(tmpdir(), 'plan-'));
afterAll(() => rmSync(root, { recursive: true }));
for (const file of ['b.yml', 'a.json', 'notes.txt', 'sub/c.yaml', 'docs/README.md']) {
  mkdirSync(dirname(join(root, file)), { recursive: true });
  writeFileSync(join(root, file), JSON.stringify({ apiVersion: 'v1', kind: file }));
}
writeFileSync(join(root, 'empty.yaml'), '# nothing\n');
writeFileSync(join(root, 'docs/log.txt'), '- {at: 1, text: player joined the game}\n'.repeat(700_000));

const read = async (names: string[], isRecursive = false) =>
  (
    await readDocuments(
      names.map((name) => join(root, name)),
      isRecursive,
    )
  ).map(({ object }) => object.kind);

test('reads folders, patterns and named files as kubectl does', async () => {
  expect(await read(['.'])).toEqual(['a.json', 'b.yml']);
  expect(await read(['.'], true)).toEqual(['a.json', 'b.yml', 'sub/c.yaml']);
  expect(await read(['notes.txt', '*/*.yaml'])).toEqual(['notes.txt', 'sub/c.yaml']);
});

test.for([
  ['missing.yaml', 'missing.yaml does not exist'],
  ['docs', 'has no .json, .yaml or .yml file'],
  ['docs/log.txt', 'log.txt is larger than the limit of 16 MiB'],
  ['empty.yaml', 'The input has no objects'],
])('refuses %s', async ([name, message]) => {
  await expect(read([name!])).rejects.toThrow(message);
});
