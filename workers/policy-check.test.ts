import { expect, onTestFinished, test, vi } from 'vitest';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { ObjectStore } from '../kubernetes/store.ts';
import { apiError } from '../test/support/fixtures/fake-cluster.ts';
import { useTestClock } from '../test/support/test-clock.ts';
import { PolicyCheck } from './policy-check.ts';

useTestClock('manual');

const ENFORCED = { spec: { policyName: 'guard', validationActions: ['Deny'] } };

function createFixture() {
  const [get, onChange, stopped] = [vi.fn(async (): Promise<object> => ENFORCED), vi.fn(), new AbortController()];
  const check = new PolicyCheck({ client: { get }, log: { warn: vi.fn() } } as never, 'guard');
  check.onChange(onChange);
  onTestFinished(() => stopped.abort());
  return { check, get, onChange, signal: stopped.signal };
}

test.each(['notFound', 'forbidden'] as const)('%s means missing, and other errors keep the result', async (reason) => {
  const { check, get, onChange, signal } = createFixture();
  get.mockRejectedValue(apiError(reason, 'refused'));
  void check.run(signal);
  await vi.advanceTimersByTimeAsync(0);
  get.mockRejectedValue(apiError('unavailable', 'down'));
  await vi.advanceTimersByTimeAsync(20_000);
  expect([check.isMissing, onChange.mock.calls.length]).toEqual([true, 1]);
  get.mockResolvedValue(ENFORCED);
  await vi.advanceTimersByTimeAsync(30_000);
  expect([check.isMissing, onChange.mock.calls.length]).toEqual([false, 2]);
});

test('start waits for a definite result', async () => {
  const { check, get, signal } = createFixture();
  get.mockResolvedValue({ spec: {} }).mockRejectedValueOnce(apiError('unavailable', 'down'));
  const isMissing = check.start(signal).then(() => check.isMissing);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await isMissing).toBe(true);
});

test('runFor makes no request until an object needs the policy, and then checks at once', async () => {
  const { check, get, signal } = createFixture();
  const store = new ObjectStore<KubernetesObject>();
  const apply = (name: string) => store.apply('ADDED', { metadata: { name, uid: name } });
  void check.runFor(store, ({ metadata }) => metadata.name.startsWith('fleet'), signal);
  apply('lobby');
  await vi.advanceTimersByTimeAsync(25_000);
  expect(get).not.toHaveBeenCalled();
  for (const name of ['fleet-1', 'fleet-2']) {
    apply(name);
    await vi.advanceTimersByTimeAsync(0);
    // The policy and its binding.
    expect(get).toHaveBeenCalledTimes(2);
  }
});
