import { expect, test, vi } from 'vitest';
import { GUARD_LABEL } from '../../crds/api.ts';
import { readGuard } from './read.ts';

const aGuard = (name: string, generation = 1, app = name) => ({
  metadata: { namespace: 'games', name, uid: name, generation },
  spec: { selector: { matchLabels: { app } } },
});
const MANY = Array.from({ length: 300 }, (_, index) => aGuard(`world-${index}`));

async function read(labels: object, stored = MANY, isFresh = true) {
  const client = {
    get: vi.fn(async (_, { name }) => stored.find(({ metadata }) => metadata.name === name)),
    list: vi.fn(async () => ({ items: stored })),
  };
  const guards = { in: () => ({ isFresh: () => isFresh, list: () => MANY }) };
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', controller: true }];
  const pod = { metadata: { namespace: 'games', labels, ownerReferences } };
  const guard = await readGuard({ client, guards } as never, pod as never, new AbortController().signal);
  return [guard?.metadata.name, client.get.mock.calls.length, client.list.mock.calls.length];
}

test('among 300 guards, a server costs one get, and its neighbor no request', async () => {
  expect(await read({ app: 'world-7' })).toEqual(['world-7', 1, 0]);
  expect(await read({ app: 'shop' })).toEqual([undefined, 0, 0]);
});

test('the API server decides if the cache is stale, has an older guard, or lacks that of the label', async () => {
  expect(await read({ app: 'new' }, [aGuard('new')], false)).toEqual(['new', 0, 1]);
  expect(await read({ app: 'world-7' }, [aGuard('world-7', 2, 'other')])).toEqual([undefined, 1, 1]);
  expect(await read({ app: 'new', [GUARD_LABEL]: 'new' }, [aGuard('new')])).toEqual(['new', 0, 1]);
});
