/** A sidecar that starts without the API server. test/integration/agones-sdk has its protocols. */
import { setImmediate as settle } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { SDK_PORTS } from '../../core/pods/agones-sdk.ts';
import { STATE_LABEL, VALUES_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { merge } from '../../test/support/strategic-merge.ts';
import { describeClosedPath } from './own-pod.ts';
import { Sidecar, TICK_MS } from './sidecar.ts';

it('answers all but Allocate from the first call, and writes every call once the API server is in reach', async () => {
  const metadata = { name: 'arena-a', uid: 'a', labels: {}, annotations: {} };
  const server = {
    isOpen: false,
    pod: { metadata: { ...metadata, resourceVersion: '1' }, spec: { containers: [] } } as Pod,
  };
  async function patch(body: object): Promise<Pod> {
    if (!server.isOpen) throw new Error('closed');
    server.pod = merge(server.pod, body) as Pod;
    return server.pod;
  }
  const health = { disabled: false, periodSeconds: 1, failureThreshold: 1, initialDelaySeconds: 0 };
  const sidecar = new Sidecar(
    { fleet: 'arena', listName: 'matches', claimsPerPod: 1, ports: SDK_PORTS, directory: '', health },
    { metadata, spec: { containers: [] }, status: { podIPs: [{ ip: '10.0.0.7' }] } },
    { patch, nowMs: () => 0, log: () => {} },
  );
  async function play(ms: number): Promise<void> {
    for (let ticks = 0; ticks < ms / TICK_MS; ticks++) {
      sidecar.ping();
      sidecar.tick(undefined);
      await settle();
    }
  }

  expect([sidecar.isStarted, sidecar.get().status?.address]).toEqual([true, '10.0.0.7']);
  sidecar.set('labels', 'mode', 'duel');
  sidecar.ready();
  await play(60_000);
  expect([sidecar.isServing, sidecar.get().status?.state]).toEqual([false, 'Ready']);
  const onAllocated = vi.fn();
  void sidecar.allocate().then(onAllocated);
  await play(6_000);
  expect(onAllocated).not.toHaveBeenCalled();
  server.isOpen = true;
  await play(6_000);
  expect(onAllocated).toHaveBeenCalled();
  expect(server.pod.metadata.labels).toMatchObject({ 'agones.dev/sdk-mode': 'duel', [STATE_LABEL]: 'claimed' });
  expect([sidecar.isServing, sidecar.get().status?.address]).toEqual([true, '10.0.0.7']);
});

it("sends a burst of changes to a list as one change of the watch, and answers a read with the game's latest", async () => {
  const annotations = { [VALUES_ANNOTATION]: '{"lists":{"players":{"capacity":9,"values":["ada","bob","cy","dee"]}}}' };
  const health = { disabled: true, periodSeconds: 1, failureThreshold: 1, initialDelaySeconds: 0 };
  const sidecar = new Sidecar(
    { fleet: 'arena', listName: 'matches', claimsPerPod: 1, ports: SDK_PORTS, directory: '', health },
    { metadata: { name: 'arena-a', uid: 'a', annotations }, spec: { containers: [] } },
    { patch: () => Promise.reject(new Error('closed')), nowMs: () => 0, log: () => {} },
  );
  const watch = sidecar.watch(new AbortController().signal)[Symbol.asyncIterator]();
  const readNext = async () => (await watch.next()).value.status.lists.players.values;
  expect(await readNext()).toHaveLength(4);
  for (const player of ['cy', 'dee']) await sidecar.removeListValue('players', player);
  for (let ms = 0; ms < 1000; ms += TICK_MS) sidecar.tick(undefined);
  expect(await readNext()).toEqual(['ada', 'bob']);
  await sidecar.removeListValue('players', 'ada');
  expect(sidecar.get().status?.lists.players?.values).toEqual(['bob']);
});

it('writes what the game has set before it changes the state, also during an earlier write', async () => {
  const metadata = { name: 'arena-a', uid: 'a', resourceVersion: '1', labels: {}, annotations: {} };
  let pod = { metadata, spec: { containers: [] } } as Pod;
  let duringWrite: (() => void) | undefined;
  const seen: string[] = [];
  async function patch(body: object): Promise<Pod> {
    await settle();
    pod = merge(pod, body) as Pod;
    const { labels = {} } = pod.metadata;
    seen.push(`${labels[STATE_LABEL]} ${labels['agones.dev/sdk-mode']}`);
    if (labels['agones.dev/sdk-mode'] === 'duel') duringWrite?.();
    return pod;
  }
  const health = { disabled: true, periodSeconds: 1, failureThreshold: 1, initialDelaySeconds: 0 };
  const sidecar = new Sidecar(
    { fleet: 'arena', listName: 'matches', claimsPerPod: 1, ports: SDK_PORTS, directory: '', health },
    pod,
    { patch, nowMs: () => 0, log: () => {} },
  );
  duringWrite = () => {
    duringWrite = undefined;
    sidecar.set('labels', 'mode', 'siege');
    void sidecar.allocate();
  };
  sidecar.ready();
  sidecar.set('labels', 'mode', 'duel');
  for (let ticks = 0; ticks < 30; ticks += 1) {
    sidecar.tick(undefined);
    await settle();
  }
  expect(seen.find((each) => each.startsWith('claimed'))).toBe('claimed siege');
});

it('names the address and the remedy when a request gets no answer', () => {
  const aborted = Object.assign(new Error('The operation was aborted'), { name: 'AbortError' });
  expect(describeClosedPath({ host: 'fd00::1', port: '443' }, aborted)).toMatch(
    /^The API server at \[fd00::1\]:443 cannot be reached: no answer in 10 s\. If a NetworkPolicy/,
  );
});
