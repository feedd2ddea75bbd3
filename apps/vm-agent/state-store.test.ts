import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { GUEST_CONFIG_KEY } from '../../core/compute-node/names.ts';
import { OWNER_FILE } from '../../core/compute-node/pod/layout.ts';
import type { VmDefinition } from '../../core/compute-node/protocol.ts';
import { eventually } from '../../test/support/eventually.ts';
import { describeWith } from '../../test/support/prerequisites.ts';
import { onPath } from '../../tools/devstack/prerequisites.ts';
import { INITIAL_STATE } from './power/types.ts';
import { StateStore } from './state-store.ts';

const USED = { ...INITIAL_STATE, sequence: 7, bootCount: 3, lastBootId: 3, isHalted: true };

const definition = (adoptedBy?: string): VmDefinition =>
  ({ name: 'web', uuid: 'uuid', network: { mac: 'mac' }, adoptedBy }) as VmDefinition;

const stateFile = (adoptedBy?: string): string =>
  JSON.stringify({ version: 1, adoptedBy, power: USED, status: { state: 'stopped' } });

/** A new pod, whose disk has this state file. */
function createStore(content: string): { store: StateStore; state: string } {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-state-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const state = join(root, 'state');
  mkdirSync(state);
  writeFileSync(join(state, 'agent.json'), content);
  writeFileSync(join(root, GUEST_CONFIG_KEY), '{"namespace":"shop"}');
  return { store: new StateStore({ state, run: root, podInfo: root, secret: root, dataDisks: root }), state };
}

describeWith([onPath('flock', 'the VM agent', 'Debian package util-linux')], 'StateStore', () => {
  test.each([
    ['the VM that created the disk', 'new-id', stateFile()],
    ['an earlier adopter', 'new-id', stateFile('old-id')],
    ['a later adopter', undefined, stateFile('old-id')],
    ['an earlier VM, damaged', 'new-id', stateFile('old-id').slice(0, 50)],
  ])('discards the state of %s', async (_, adoptedBy, content) => {
    expect(await createStore(content).store.open(definition(adoptedBy))).toEqual({ power: INITIAL_STATE });
  });

  test.each([undefined, 'new-id'])('keeps its own state in a new pod, with adoptedBy %s', async (adoptedBy) => {
    const first = createStore(stateFile('old-id'));
    await first.store.open(definition(adoptedBy));
    await first.store.save({ adoptedBy, power: USED });
    const saved = (): string => readFileSync(join(first.state, 'agent.json'), 'utf8');
    await eventually('the state is saved', () => !saved().includes('old-id'));
    expect((await createStore(saved()).store.open(definition(adoptedBy))).power).toEqual(USED);
  });

  test('stores the aliases that a running agent receives', async () => {
    const { store, state } = createStore(stateFile());
    await store.open(definition());
    await store.saveOwner({ ...definition(), diskAliases: ['old'] });
    await expect.poll(() => JSON.parse(readFileSync(join(state, OWNER_FILE), 'utf8')).aliases).toEqual(['old']);
  });

  test.each([
    ['damaged', stateFile('new-id').slice(0, 50)],
    ['newer agent', '{"version":3}'],
  ])('an adopter still reports a file: %s', async (problem, content) => {
    await expect(createStore(content).store.open(definition('new-id'))).rejects.toThrow(problem);
  });

  test('records the owner for the group, also beside a state of 0.2.0', async () => {
    const { store, state } = createStore(stateFile());
    await store.open(definition());
    const path = join(state, OWNER_FILE);
    const owner = await eventually('the owner is saved', () => JSON.parse(readFileSync(path, 'utf8')));
    expect(owner).toEqual({ namespace: 'shop', name: 'web', uuid: 'uuid', mac: 'mac' });
    expect(statSync(path).mode & 0o777).toBe(0o640);
  });
});
