import { expect, test } from 'vitest';
import type { KubernetesClient } from './client.ts';
import { errorFromResponse, errorFromStatus } from './error-classification.ts';
import { crdNameOf, listIfInstalled } from './missing-crds.ts';
import { deployments, hookRuns, type ResourceType } from './resource-types.ts';

const STRAY = errorFromResponse(404, '404 page not found');

const noCrdOf = (type: ResourceType): Error =>
  errorFromStatus({ kind: 'Status', reason: 'NotFound', details: { name: crdNameOf(type) } }, 404);

/** The list gets a 404. `crdError` is the answer to the read of the CRD. */
function list(type: ResourceType, crdError?: Error): Promise<unknown> {
  const client = { list: () => Promise.reject(STRAY), get: async () => crdError && Promise.reject(crdError) };
  return listIfInstalled(client as unknown as KubernetesClient, type, {});
}

test('a kind has no objects if the API server says that its CRD does not exist', async () => {
  expect(await list(hookRuns, noCrdOf(hookRuns))).toEqual({ items: [] });
});

test.each<[string, ResourceType, Error?]>([
  ['the CRD exists', hookRuns, undefined],
  ['a proxy answers every request so', hookRuns, STRAY],
  ['the CRD cannot be read', hookRuns, errorFromResponse(403, '')],
  ['the kind is built in', deployments, noCrdOf(deployments)],
])('a 404 stays an error if %s', async (_, type, crdError) => {
  await expect(list(type, crdError)).rejects.toBe(STRAY);
});
