import { expect, test } from 'vitest';
import { isRemovalAllowed, skipsHook } from '../../../core/admission/protection.ts';
import { isRestartRequested } from '../../../core/admission/requests.ts';
import { ownerReference } from '../../../core/pods/new-pod.ts';
import { LEADER_VERSION_ANNOTATION, LEASE_NAME } from '../../../crds/api.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { gameDeployments, leases, pods } from '../../../kubernetes/resource-types.ts';
import { apiError, FakeApiServer } from '../../../test/support/fixtures/fake-api-server.ts';
import { FakeClient, type Request } from '../../../test/support/fixtures/fake-client.ts';
import { PLAYERS } from '../../../test/support/fixtures/game-pods.ts';
import { aPod, aWorkload, iso } from '../../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../../test/support/test-clock.ts';
import { forceRestart } from './force-restart.ts';

useTestClock('skipping');

const HOOK = { hook: { templateName: 'save' } };

/** No part of Holdfast runs. */
function setUp(spec: object, forbidden?: string) {
  const server = new FakeApiServer();
  const workload = server.put(gameDeployments, aWorkload({ players: PLAYERS, ...spec }));
  const built = aPod('r1', 'lobby-a').build();
  built.metadata.ownerReferences = [ownerReference(workload)];
  const pod = server.put(pods, built);
  const deletions: boolean[] = [];
  const client: KubernetesClient = new FakeClient(server, async ({ verb, plural }: Request, handle) => {
    if (plural === forbidden) throw apiError('forbidden');
    if (verb === 'delete') deletions.push(skipsHook(server.get(pods, pod.metadata)));
    return handle();
  });
  const force = (skipHook = false) => forceRestart(client, pod, { skipHook, timeoutMs: 900_000, onWait: () => {} });
  return { server, client, pod, deletions, force };
}

test.each([
  ['has no hook', {}, false],
  ['has a hook only for updates in place', { preInplaceUpdateStrategy: HOOK }, false],
  ['has a hook only for other causes', { preDeleteUpdateStrategy: { ...HOOK, causes: ['ScaleIn'] } }, false],
  ['is to skip its hook', { preDeleteUpdateStrategy: HOOK }, true],
])('a server that %s is deleted past the webhook', async (_, spec, skipHook) => {
  const { force, deletions } = setUp(spec);
  expect([await force(skipHook), deletions]).toEqual([[], [true]]);
});

test.each([
  ['has a hook', { preDeleteUpdateStrategy: HOOK }, undefined],
  ['may have one', {}, 'gamedeployments'],
])('a server that %s stays while Holdfast is down, and keeps the request', async (_, spec, forbidden) => {
  const { force, deletions, server, pod } = setUp(spec, forbidden);
  await expect(force()).rejects.toThrow(/no hook has run for 90 s.*--pod lobby-a -n default --force --skip-hook$/);
  const stored = server.get(pods, pod.metadata);
  expect([deletions, isRemovalAllowed(stored), isRestartRequested(stored), skipsHook(stored)]).toEqual([
    [],
    true,
    true,
    false,
  ]);
});

test('an expired Lease of the leader ends the wait at once', async () => {
  const { force, client, server } = setUp({ preDeleteUpdateStrategy: HOOK });
  const metadata = { name: LEASE_NAME, namespace: 'holdfast', annotations: { [LEADER_VERSION_ANNOTATION]: '1' } };
  server.put(leases, { metadata, spec: { renewTime: iso(Date.now() - 600_000) } });
  const list = client.list.bind(client);
  client.list = (type, options) => {
    options?.onServerTime?.(Date.now());
    return list(type, options);
  };
  await expect(force()).rejects.toThrow('no controller of Holdfast is leading');
});

test('it returns once the leader has deleted the pod, and warns if no hook has passed', async () => {
  const { force, server, pod, deletions } = setUp({ preDeleteUpdateStrategy: HOOK });
  setTimeout(() => server.remove(pods, pod), 5_000);
  expect([await force(), deletions]).toEqual([[expect.stringContaining('no hook was seen to pass')], []]);
});
