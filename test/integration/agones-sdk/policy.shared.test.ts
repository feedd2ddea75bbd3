/** What the token of a game's pod cannot do. The sidecar's test shows what it can. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { CLAIM_LABEL, OPEN_LABEL, STATE_LABEL } from '../../../crds/api.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import type { PatchBody } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { useSidecars } from './fixture.ts';

const cluster = useSharedOperator('pods');
const { createPod } = useSidecars(cluster);
let game: Awaited<ReturnType<typeof createPod>>;
let client: KubernetesClient;

beforeAll(async () => {
  game = await createPod({ [STATE_LABEL]: 'free', [OPEN_LABEL]: '4' });
  const config = parse(readFileSync(cluster.stack.kubeconfig, 'utf8'));
  config.users[0].user = { token: game.token };
  const kubeconfigPath = join(cluster.stack.dir, 'game.kubeconfig');
  writeFileSync(kubeconfigPath, JSON.stringify(config));
  client = createKubernetesClient({ kubeconfigPath });
});
afterAll(() => client.close());

const send = (body: object, { metadata } = game.pod) =>
  client.patch(pods, metadata, { kind: 'merge', body: body as PatchBody });
const TIME = { 'holdfast.dev/claimed-at': '2027-01-05T19:00:00Z' };
const label = (labels: object) => ({ metadata: { labels, annotations: TIME } });
const refusal = (text: string) => ({ reason: 'forbidden', message: expect.stringContaining(text) });

test('it reads its own pod, and neither reads nor changes another', async () => {
  const { pod: other } = await createPod();
  expect((await send({})).metadata.uid).toBe(game.pod.metadata.uid);
  for (const body of [{}, label({ [STATE_LABEL]: 'retired' })])
    await expect(send(body, other)).rejects.toMatchObject(refusal('another pod'));
  await expect(client.get(pods, other.metadata)).rejects.toMatchObject({ reason: 'forbidden' });
  await expect(client.list(pods, { namespace: cluster.namespace })).rejects.toMatchObject({ reason: 'forbidden' });
});

test.each<[object, string]>([
  [{ spec: { activeDeadlineSeconds: 1 } }, 'spec'],
  [{ metadata: { finalizers: ['example.com/keep'] } }, 'metadata.finalizers'],
  [label({ app: 'other' }), 'label app'],
  [label({ [OPEN_LABEL]: '9' }), OPEN_LABEL],
  [{ metadata: { annotations: { 'holdfast.dev/address': '{}' } } }, 'annotation holdfast.dev/address'],
  [label({ [STATE_LABEL]: null }), STATE_LABEL],
  [label({ [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: 'match-1' }), STATE_LABEL],
  [label({ [CLAIM_LABEL]: 'match-1' }), 'the ID of a match'],
])('it cannot send %j', async (body, text) => {
  await expect(send(body)).rejects.toMatchObject(refusal(text));
});

test('it cannot add a shared claim, or bring a retired pod back', async () => {
  const shares = { 'claims.holdfast.dev/a': TIME['holdfast.dev/claimed-at'] };
  await game.patch({
    metadata: {
      labels: { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: 'holdfast.shared', 'claims.holdfast.dev/a': '' },
      annotations: { ...TIME, ...shares },
    },
  });
  const share = {
    metadata: {
      labels: { 'claims.holdfast.dev/b': '' },
      annotations: { 'claims.holdfast.dev/b': TIME['holdfast.dev/claimed-at'] },
    },
  };
  await expect(send(share)).rejects.toMatchObject(refusal('claims.holdfast.dev/b'));
  await send(label({ [STATE_LABEL]: 'retired', [CLAIM_LABEL]: null }));
  for (const state of [null, 'free', 'claimed'])
    await expect(
      send(label({ [STATE_LABEL]: state, [CLAIM_LABEL]: `allocated.${game.pod.metadata.uid}` })),
    ).rejects.toMatchObject(refusal(STATE_LABEL));
});
