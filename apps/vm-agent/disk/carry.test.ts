import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { describeWith } from '../../../test/support/prerequisites.ts';
import { onPath } from '../../../tools/devstack/prerequisites.ts';
import { carryDataFiles } from './carry.ts';
import { dataFile, listDataFiles } from './data-files.ts';

describeWith([onPath('flock', 'the VM agent', 'Debian package util-linux')], 'carryDataFiles', () => {
  test('replaces only the named files, and never again once a guest may have written to them', async () => {
    const root = mkdtempSync(join(tmpdir(), 'holdfast-carry-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const [from, to] = [join(root, 'from'), join(root, 'to')];
    const write = (directory: string, name: string, text: string): void =>
      writeFileSync(dataFile(directory, name).path, text);
    const read = async (): Promise<string[]> =>
      (await listDataFiles(to)).map((name) => `${name} ${readFileSync(dataFile(to, name).path)}`);
    for (const directory of [from, to]) mkdirSync(directory);
    for (const name of ['a', 'b']) write(from, name, 'new');
    for (const name of ['a', 'b', 'c']) write(to, name, 'old');

    await carryDataFiles(from, to, 'first', ['a', 'c']);
    expect(await read()).toEqual(['a new', 'b old', 'c old']);
    write(to, 'a', 'newest');
    await carryDataFiles(from, to, 'first', ['a', 'c']);
    expect(await read()).toEqual(['a newest', 'b old', 'c old']);
  });
});
