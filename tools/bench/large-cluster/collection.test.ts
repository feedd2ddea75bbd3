import { expect, test } from 'vitest';
import { Collection, parseFilter, type SimulatedObject } from './collection.ts';

const objectOf = (name: string, labels: Record<string, string> = {}): SimulatedObject => ({
  ...{ name, namespace: 'games', labels },
  toJson: (version) => JSON.stringify({ metadata: { name, resourceVersion: String(version) } }),
});

function setUp(): Collection {
  const collection = new Collection();
  for (const name of ['a', 'b', 'c']) collection.put(objectOf(name, name === 'b' ? {} : { app: name }));
  return collection;
}

test.each([
  [undefined, 'app', true],
  ['games', 'app=a,app', true],
  ['other', null, false],
  [undefined, 'app=b', false],
  [undefined, 'app in (a)', undefined],
  [undefined, 'app!=b,other!=a', true],
  [undefined, 'app!=a', false],
  [undefined, '!app', false],
  [undefined, '!other', true],
])('the namespace %s and the selector %s give %s', (namespace, selector, expected) => {
  expect(parseFilter(namespace, selector)?.(objectOf('a', { app: 'a' }))).toBe(expected);
});

test('the pages of a list show one moment', () => {
  const collection = setUp();
  const filter = parseFilter(undefined, 'app')!;
  const first = JSON.parse(collection.listPage(filter, 1, null));
  collection.delete(objectOf('c'));
  expect(JSON.parse(collection.listPage(filter, 1, first.metadata.continue))).toEqual({
    metadata: { resourceVersion: '3' },
    items: [{ metadata: { name: 'c', resourceVersion: '3' } }],
  });
});

test('a watch-list sends the selected objects, then their changes, until it expires', async () => {
  const collection = setUp();
  const types: string[] = [];
  for await (const line of collection.watch(
    parseFilter(undefined, 'app')!,
    'watch-list',
    new AbortController().signal,
  )) {
    const { type } = JSON.parse(line);
    types.push(type);
    if (type === 'BOOKMARK') for (const object of [objectOf('b'), objectOf('a', { app: 'a' })]) collection.put(object);
    if (type === 'MODIFIED') collection.expireWatches();
  }
  expect(types).toEqual(['ADDED', 'ADDED', 'BOOKMARK', 'MODIFIED', 'ERROR']);
});
