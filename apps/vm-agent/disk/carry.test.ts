import { mkdirSync, mkdtempSync, readFileSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { describeWith } from '../../../test/support/prerequisites.ts';
import { onPath } from '../../../tools/devstack/prerequisites.ts';
import { carryDataFiles } from './carry.ts';
import { dataFile, listDataFiles } from './data-files.ts';
import { rootDisk } from './root-disk.ts';

const write = (directory: string, name: string, text: string): void =>
  writeFileSync(dataFile(directory, name).path, text);

function createStorage() {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-carry-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [from, to] = [join(root, 'from'), join(root, 'to')];
  for (const directory of [from, to]) mkdirSync(directory);
  const read = async (): Promise<string[]> =>
    (await listDataFiles(to)).map((name) => `${name} ${readFileSync(dataFile(to, name).path)}`);
  return { from, to, read };
}

describeWith([onPath('flock', 'the VM agent', 'Debian package util-linux')], 'carryDataFiles', () => {
  test('replaces only the named files, and never again once a guest may have written to them', async () => {
    const { from, to, read } = createStorage();
    writeFileSync(rootDisk(from, 'qcow2').path, '');
    for (const name of ['a', 'b']) write(from, name, 'new');
    for (const name of ['a', 'b', 'c']) write(to, name, 'old');

    await carryDataFiles(from, to, 'first', ['a', 'c']);
    expect(await read()).toEqual(['a new', 'b old', 'c old']);
    write(to, 'a', 'newest');
    await carryDataFiles(from, to, 'first', ['a', 'c']);
    expect(await read()).toEqual(['a newest', 'b old', 'c old']);
  });

  test('carries back from storage whose import has failed, but not from one that is empty', async () => {
    const { from, to, read } = createStorage();
    await expect(carryDataFiles(from, createStorage().to, 'id', ['new'])).rejects.toMatchObject({
      reason: 'DiskMissing',
    });
    writeFileSync(join(from, 'carried.earlier'), '');
    write(from, 'a', 'carried');
    await carryDataFiles(from, to, 'id', ['a', 'new']);
    expect(await read()).toEqual(['a carried']);
  });

  test('keeps the older version of a file that does not fit', async () => {
    const { from, to, read } = createStorage();
    for (const directory of [from, to]) write(directory, 'a', 'old');
    const { blocks, bsize } = statfsSync(to);
    truncateSync(dataFile(from, 'a').path, blocks * bsize);
    await expect(carryDataFiles(from, to, 'id', ['a'])).rejects.toMatchObject({ reason: 'NoSpace' });
    expect(await read()).toEqual(['a old']);
  });

  test('does not take a lost file for one that was never created', async () => {
    const { from } = createStorage();
    const carry = () => carryDataFiles(from, createStorage().to, 'id', ['a']);
    await expect(carry()).rejects.toThrow('[a]: the earlier storage has lost its file');
    writeFileSync(rootDisk(from, 'qcow2').path, '');
    await carry();
    writeFileSync(join(from, 'agent.json'), JSON.stringify({ power: { dataDisks: ['./data-a.qcow2'] } }));
    await expect(carry()).rejects.toThrow('has lost its file');
  });
});
