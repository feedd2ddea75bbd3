import { expect, onTestFinished, test, vi } from 'vitest';
import { SecretReader } from '../../activities/hooks/secrets.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import type { Secret } from '../../crds/kubernetes.ts';
import { apiError, FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aGamePod } from '../../test/support/fixtures/game-pods.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { keepSecretCopies } from './secret-copies.ts';

useTestClock('manual');

const [PASSWORD, TOKEN] = ['password', 'token'].map((key) => ({ name: 'admin', key })) as [never, never];

function start() {
  const cluster = new FakeCluster();
  const players = { protocol: 'RCON', port: 'game', passwordSecretRef: PASSWORD };
  const spec = { players, preDeleteUpdateStrategy: { hook: { templateName: 'save' } } };
  const workload = cluster.put('gamedeployments', aWorkload(spec as never));
  const headers = [{ key: 'X-Token', valueFrom: { secretKeyRef: TOKEN } }];
  const metrics = [{ name: 'save', provider: { web: { url: 'http://game/', headers } } }];
  cluster.put('hooktemplates', { metadata: { namespace: 'default', name: 'save' }, spec: { metrics } } as never);
  const built = aGamePod(0).build();
  const pod = cluster.put('pods', {
    ...built,
    metadata: { ...built.metadata, ownerReferences: [controllerReferenceTo(workload)] },
  });
  const secrets = new Map<string, Partial<Secret>>();
  const client = {
    get: vi.fn(async (_, { name }) => secrets.get(name) ?? Promise.reject(apiError('notFound'))),
    patch: vi.fn(async (_, { name }, { body }) => secrets.set(name, body)),
  };
  const ports = { client, stores: cluster.stores, log: console, monotonicMs: Date.now, isStandby: () => false };
  onTestFinished(keepSecretCopies(ports as never));
  return {
    ...{ cluster, client, secrets },
    async setSecret(value: string) {
      secrets.set('admin', { data: { password: btoa(value), token: btoa(value), other: btoa('unused') } });
      await vi.advanceTimersByTimeAsync(65_000);
    },
    /** As a process that has seen nothing before. */
    read(ref: never) {
      const values = new SecretReader(client as never, Date.now).open('default', pod.metadata.uid);
      return Promise.all([values.read('field', ref), values.readPrevious('field', ref)]);
    },
  };
}

test('a server keeps the values that it has started with through a rotation, and the latest ones through an uninstall', async () => {
  const { setSecret, read, secrets } = start();
  await setSecret('first');
  await setSecret('second');
  expect(await read(PASSWORD)).toEqual(['second', 'first']);
  secrets.delete('admin');
  await vi.advanceTimersByTimeAsync(65_000);
  expect([await read(PASSWORD), await read(TOKEN)]).toEqual(Array(2).fill(['second', 'first']));
  await expect(read({ name: 'admin', key: 'other' } as never)).rejects.toThrow('does not exist');
});

test('a restarted game has read the Secret again, and one at rest costs a read each minute', async () => {
  const { cluster, client, setSecret, read } = start();
  await setSecret('first');
  await setSecret('second');
  cluster.touch('lobby-0', ({ status }) => Object.assign(status!.containerStatuses![0]!, { containerID: 'next' }));
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await read(PASSWORD)).toEqual(['second', 'second']);
  for (const request of Object.values(client)) request.mockClear();
  await vi.advanceTimersByTimeAsync(185_000);
  expect([client.get.mock.calls.length, client.patch.mock.calls.length]).toEqual([3, 0]);
});
