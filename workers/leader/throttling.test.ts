import { expect, onTestFinished, test, vi } from 'vitest';
import { type CallOptions, RestClient } from '../../kubernetes/calls.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { createClocks } from '../../kubernetes/clocks.ts';
import type { HttpRequest, HttpResponse } from '../../kubernetes/transport.ts';
import { seededChance } from '../../test/chaos/seeded.ts';
import { LeaderElection } from './election.ts';
import { createLeaseLock } from './lease.ts';

const HOUR_MS = 3_600_000;

test.each(['1', '32'])(
  'the leader keeps its Lease for an hour while half of its requests get Retry-After: %s',
  async (retryAfter) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const isRejected = seededChance('lease', 0.5);
    let [requests, version] = [0, 1];
    const send = async ({ method }: HttpRequest): Promise<HttpResponse> => {
      requests += 1;
      if (isRejected()) return { status: 429, body: '', retryAfter };
      if (method === 'PATCH') version += 1;
      const lease = { metadata: { resourceVersion: `${version}` }, spec: { holderIdentity: version > 1 ? 'me' : '' } };
      return { status: 200, body: JSON.stringify(lease), retryAfter: undefined };
    };
    const rest = new RestClient({ send }, undefined);
    const call =
      (method: HttpRequest['method']) =>
      (...args: unknown[]) =>
        rest.send({ method, path: '/lease' }, args.at(-1) as CallOptions);
    const client = { get: call('GET'), patch: call('PATCH') } as unknown as KubernetesClient;
    const changes: boolean[] = [];
    new LeaderElection({
      lock: createLeaseLock({ client, clocks: createClocks(Date.now) }, 'holdfast-system'),
      holder: 'me',
      leaseSeconds: 10,
      temporal: { problem: undefined, unavailableForMs: 0, wasReachableAfter: () => true },
      areStoresWatching: () => true,
      findOtherReplicas: async () => 'none',
      onLeaderChange: (isLeader) => changes.push(isLeader),
      log: { info: vi.fn(), warn: vi.fn() },
    });
    await vi.advanceTimersByTimeAsync(HOUR_MS);
    expect(changes).toEqual([true]);
    expect(requests / (HOUR_MS / 1000)).toBeLessThan(2);
  },
);
