import { describe, expect, test } from 'vitest';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { Random } from '../test/model/random.ts';
import { deepFreeze } from '../test/support/deep-freeze.ts';
import { shareEqualParts } from './share-parts.ts';
import { ObjectStore } from './store.ts';

/** Few keys and values, so that two results often have parts that are equal or nearly so. */
function randomJson(random: Random, depth: number): string {
  if (depth === 0 || random.chance(0.2)) return random.pick(['null', '0', '""', '"0"', 'false', '[]', '{}'])!;
  const items = Array.from({ length: random.below(3) }, () => randomJson(random, depth - 1));
  if (random.chance(0.4)) return `[${items.join()}]`;
  const keys = ['a', 'b', '0', 'length', '__proto__', 'constructor'];
  return `{${items.map((item) => `"${random.pick(keys)}":${item}`).join()}}`;
}

describe('shareEqualParts', () => {
  test('shares the equal parts of a part that differs', () => {
    const build = (image: string) => ({ containers: [{ image, env: [{ name: 'A' }] }, { image: 'proxy' }] });
    const [object, similar] = [build('game:2'), build('game:1')];
    shareEqualParts(object, similar);
    expect(object).toEqual(build('game:2'));
    expect(object.containers[0]?.env).toBe(similar.containers[0]?.env);
    expect(object.containers[1]).toBe(similar.containers[1]);
  });

  test('keeps the order of keys', () => {
    const object = { data: { a: 1, b: 2 } };
    shareEqualParts(object, { data: { b: 2, a: 1 } });
    expect(Object.keys(object.data)).toEqual(['a', 'b']);
  });

  test('never changes the JSON of either object', () => {
    const random = new Random(1);
    for (let round = 0; round < 10_000; round += 1) {
      const build = (): object => JSON.parse(`{"spec":${randomJson(random, 1 + (round % 3))}}`);
      const [object, similar] = [build(), build()];
      const text = JSON.stringify(object);
      deepFreeze(similar);
      shareEqualParts(object, similar);
      expect(JSON.stringify(object)).toBe(text);
    }
  });
});

describe('a store with a similarity key', () => {
  type Item = KubernetesObject & { spec: { env: string[] } };
  const createStore = () => new ObjectStore<Item>({ similarityKey: ({ metadata }) => metadata.name.charAt(0) });
  const item = (name: string, resourceVersion = '1'): Item => ({
    metadata: { name, uid: name, resourceVersion },
    spec: { env: ['A'] },
  });
  const countSpecs = (store: ObjectStore<Item>): number => new Set(store.list().map(({ spec }) => spec)).size;

  test('shares within the first list, among the objects of each key', () => {
    const store = createStore();
    const staged = ['a1', 'b1', 'a2', 'b2'].map((name) => store.stage(item(name)));
    store.replace(staged, '1');
    expect(countSpecs(store)).toBe(2);
  });

  test('keeps sharing through changes, replacements and a relist', () => {
    const store = createStore();
    for (const name of ['a1', 'a2', 'a3']) store.apply('ADDED', item(name));
    store.apply('MODIFIED', item('a1', '2'));
    store.apply('DELETED', item('a1', '3'));
    store.apply('ADDED', item('a4', '4'));
    expect(countSpecs(store)).toBe(1);
    store.markListStarted();
    store.replace([store.stage(item('a5', '5')), store.stage(item('a2')), store.stage(item('a3', '6'))], '6');
    expect(countSpecs(store)).toBe(1);
  });

  test('holds nothing of a key after its last object is deleted', () => {
    const store = createStore();
    const first = store.stage(item('a1'));
    store.replace([first], '1');
    store.apply('DELETED', item('a1', '2'));
    store.apply('ADDED', item('a2', '3'));
    expect(store.get({ name: 'a2' })?.spec).not.toBe(first.spec);
  });
});
