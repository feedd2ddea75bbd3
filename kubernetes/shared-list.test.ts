import { expect, test } from 'vitest';
import type { Pod } from '../crds/kubernetes.ts';
import { eventually } from '../test/support/eventually.ts';
import type { KubernetesClient, ListOptions } from './client.ts';
import { untilAborted } from './deadline.ts';
import { pods } from './resource-types.ts';
import { listShared } from './shared-list.ts';

function setUp() {
  const sent: (PromiseWithResolvers<{ items: string[] }> & { signal: AbortSignal })[] = [];
  const client = {
    list(_type: unknown, { signal }: { signal: AbortSignal }) {
      const response = Promise.withResolvers<{ items: string[] }>();
      sent.push({ ...response, signal });
      return untilAborted(response.promise, signal);
    },
  } as unknown as KubernetesClient;
  return {
    sent,
    list: (signal = new AbortController().signal, namespace = 'games') =>
      listShared(client, pods, { namespace, labelSelector: 'app', signal }),
    async request(index: number) {
      await eventually(`request ${index} is sent`, () => sent.length > index);
      return sent[index]!;
    },
  };
}

test('callers that arrive during a list share the next one', async () => {
  const { list, request, sent } = setUp();
  const early = list();
  const first = await request(0);
  const late = [list(), list(), list()];
  first.resolve({ items: ['before'] });
  (await request(1)).resolve({ items: ['after'] });
  expect(await Promise.all([early, ...late])).toEqual([['before'], ['after'], ['after'], ['after']]);
  expect(sent).toHaveLength(2);
});

test('the items lose their managed fields, and hold equal parts once', async () => {
  const podOf = (name: string, more = {}): Pod => ({
    metadata: { name, ...more },
    spec: { containers: [{ name: 'game' }] },
  });
  const list = async (_type: unknown, { mapItem }: ListOptions<Pod>) => ({
    items: ['a', 'b'].map((name) => mapItem?.(podOf(name, { managedFields: [] }))),
  });
  const options = { namespace: 'games', labelSelector: 'app', signal: new AbortController().signal };
  const items = await listShared({ list } as unknown as KubernetesClient, pods, options);
  expect(items).toEqual([podOf('a'), podOf('b')]);
  expect(items[1]?.spec).toBe(items[0]?.spec);
});

test('another namespace does not wait', async () => {
  const { list, request } = setUp();
  const lists = [list(), list(undefined, 'other')];
  (await request(1)).resolve({ items: ['other'] });
  (await request(0)).resolve({ items: ['games'] });
  expect(await Promise.all(lists)).toEqual([['games'], ['other']]);
});

test('a failure reaches only the callers of that list', async () => {
  const { list, request } = setUp();
  const early = list();
  const first = await request(0);
  const late = list();
  first.reject(new Error('injected error'));
  await expect(early).rejects.toThrow('injected error');
  (await request(1)).resolve({ items: ['after'] });
  expect(await late).toEqual(['after']);
});

test('a list is aborted with its last caller, and then holds up no other', async () => {
  const { list, request } = setUp();
  const [one, other] = [new AbortController(), new AbortController()];
  const lists = [list(one.signal), list(other.signal)];
  const first = await request(0);
  const late = list();
  one.abort();
  await expect(lists[0]).rejects.toMatchObject({ reason: 'aborted' });
  expect(first.signal.aborted).toBe(false);
  other.abort();
  await expect(lists[1]).rejects.toMatchObject({ reason: 'aborted' });
  (await request(1)).resolve({ items: ['after'] });
  expect(await late).toEqual(['after']);
});
