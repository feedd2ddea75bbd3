import { describe, expect, test } from 'vitest';
import { KIND_DEFINITIONS, toCustomResourceDefinition } from '../crds/definition.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { ApiError } from '../kubernetes/errors.ts';
import { checkCrdsInstalled, checkLeaderLocks, readClusterUid } from './cluster-checks.ts';

const NOW = Date.parse('2030-01-01T00:00:00Z');
const ago = (seconds: number) => new Date(NOW - seconds * 1000).toISOString();
const error = (reason: ApiError['reason']) => new ApiError('request failed', { reason, sent: true });

/** A fake client that serves only these objects, keyed by `plural/name`. */
const clientWith = (objects: Record<string, object>, otherwise: ApiError['reason'] = 'notFound'): KubernetesClient =>
  ({
    get: async ({ plural }: { plural: string }, { name }: { name: string }) => {
      const found = objects[`${plural}/${name}`];
      if (found === undefined) throw error(otherwise);
      return found;
    },
  }) as unknown as KubernetesClient;

const lease = (renewTime: string, holderIdentity = 'pod-1') => ({
  spec: { holderIdentity, renewTime, leaseDurationSeconds: 15 },
});
const endpoints = (record: string) => ({
  metadata: { annotations: { 'control-plane.alpha.kubernetes.io/leader': record } },
});

describe('leader lock of the BCS operators', () => {
  const free: Record<string, Record<string, object>> = {
    'there is no lock': {},
    'the lease is stale': { 'leases/gamedeployment-operator': lease(ago(16)) },
    'the lease was released': { 'leases/gamedeployment-operator': lease(ago(1), '') },
    'the Endpoints record is malformed': { 'endpoints/gamestatefulset-operator': endpoints('{') },
    'the Endpoints object has no record': { 'endpoints/gamestatefulset-operator': { metadata: {} } },
  };
  test.each(Object.entries(free))('passes if %s', async (_, objects) => {
    await checkLeaderLocks(clientWith(objects), NOW);
  });

  test('passes if reading the lock is forbidden', async () => {
    await checkLeaderLocks(clientWith({}, 'forbidden'), NOW);
  });

  const held: Record<string, Record<string, object>> = {
    'a fresh lease': { 'leases/gamedeployment-operator': lease(ago(3)) },
    'a fresh Endpoints record': {
      'endpoints/gamestatefulset-operator': endpoints(JSON.stringify(lease(ago(3)).spec)),
    },
  };
  test.each(Object.entries(held))('fails and names the holder of %s', async (_, objects) => {
    await expect(checkLeaderLocks(clientWith(objects), NOW)).rejects.toThrow(
      /is running .* held by pod-1.* stop it first$/,
    );
  });
});

test('refuses to start without any CRD, but not without some', async () => {
  await expect(checkCrdsInstalled(clientWith({}), true)).rejects.toThrow('CRDs are missing: run `holdfast install`');
  for (const crd of KIND_DEFINITIONS.map(toCustomResourceDefinition)) {
    const client = clientWith({ [`customresourcedefinitions/${crd.metadata.name}`]: crd });
    await expect(checkCrdsInstalled(client, true)).resolves.toBeUndefined();
  }
});

test('reports an unreachable API server in one line', async () => {
  await expect(readClusterUid(clientWith({}, 'network'))).rejects.toThrow(
    'The Kubernetes API server cannot be used: request failed',
  );
});
