import { expect, it, onTestFinished, vi } from 'vitest';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import { ProxySettings } from '../../../kubernetes/proxy.ts';
import { kubeconfigFor } from '../../../test/support/fixtures/kubeconfig.ts';
import { AddressPolicy } from '../../hooks/http/addresses.ts';
import { ConnectionGuard } from '../../hooks/http/guard.ts';
import { createMemberClusters } from './registry.ts';

const REF = { releaseNamespace: 'games', remote: { kubeconfigSecret: 'eu', namespace: 'games' } };
const KUBECONFIG = kubeconfigFor({});

const failWith = (reason: 'forbidden' | 'unavailable') => () =>
  Promise.reject(new ApiError('refused', { reason, sent: true }));

/** No host name resolves. */
function setUp(readSecret: () => Promise<object>) {
  vi.useFakeTimers();
  const get = vi.fn(readSecret);
  const clusters = createMemberClusters({
    client: { get } as unknown as KubernetesClient,
    log: { info: vi.fn(), warn: vi.fn() },
    guard: new ConnectionGuard(new AddressPolicy(), [], () => Promise.reject(new Error('ENOTFOUND'))),
    proxies: new ProxySettings({}),
    createClient: vi.fn(),
  });
  onTestFinished(async () => {
    await clusters.stop();
    vi.useRealTimers();
  });
  return { clusters, get };
}

it.each([
  ['The controller may not read Secret eu', 'SecretMissing', failWith('forbidden')],
  ['Secret eu cannot be read', 'ClusterUnreachable', failWith('unavailable')],
  [
    'The host in the kubeconfig of Secret eu cannot be resolved',
    'ClusterUnreachable',
    async () => ({ data: { kubeconfig: btoa(KUBECONFIG) } }),
  ],
])('stops connecting, and reports: %s', async (message, reason, readSecret) => {
  const { clusters } = setUp(readSecret);
  const listener = vi.fn();
  clusters.onChange(listener);
  expect(clusters.get(REF).state).toEqual({ state: 'connecting' });
  await vi.advanceTimersByTimeAsync(15_000);
  expect(clusters.get(REF).state).toEqual({ state: 'failed', reason, message });
  expect(listener.mock.calls).toEqual([['games']]);
});

it('keeps a cluster while it is asked for, and stops polling its Secret afterwards', async () => {
  const { clusters, get } = setUp(failWith('forbidden'));
  const first = clusters.get(REF);
  for (let minute = 0; minute < 3; minute++) {
    await vi.advanceTimersByTimeAsync(60_000);
    expect(clusters.get(REF)).toBe(first);
  }
  await vi.advanceTimersByTimeAsync(135_000);
  get.mockClear();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(get).not.toHaveBeenCalled();
});

it.each([
  ['server', { server: 'https://other.example' }],
  ['server', { server: 'https://eu.example:6443' }],
  ['proxy-url', { server: 'https://eu.example', 'proxy-url': 'http://other.example' }],
])('refuses a %s that the Release does not name, also while another Release uses it', async (field, cluster) => {
  const { clusters } = setUp(async () => ({ data: { kubeconfig: btoa(kubeconfigFor(cluster)) } }));
  const named = (...hosts: string[]) => clusters.get({ ...REF, remote: { ...REF.remote, hosts } });
  const [strict, wide] = [named('eu.example'), named('eu.example', 'eu.example:6443', 'other.example')];
  await vi.advanceTimersByTimeAsync(0);
  expect(strict.state).toMatchObject({
    reason: 'InvalidKubeconfig',
    message: expect.stringContaining(`${field} is not at one of`),
  });
  expect(wide.state).toEqual({ state: 'connecting' });
});
