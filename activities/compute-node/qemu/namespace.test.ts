import { expect, test } from 'vitest';
import { OPT_OUT_LABEL } from '../../../core/pods/pod-security.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import { pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { prepareNamespace } from './namespace.ts';

const NEIGHBOR = { metadata: { name: 'web' }, spec: { containers: [] }, status: { phase: 'Running' } };

/** For a namespace with one pod, whose dry run a webhook answers with `status`. */
function prepare(status: number, labels: object = {}) {
  const client = {
    get: async () => ({ metadata: { labels } }),
    list: async (type: ResourceType) => ({ items: type === pods ? [NEIGHBOR] : [] }),
    async create(type: ResourceType, object: object) {
      if (type === pods) throw new ApiError('webhook', { reason: 'other', status, sent: true });
      return object;
    },
  };
  return prepareNamespace(client as never, 'team');
}

test.each([400, 403, 409])("a webhook's denial with the status %i does not hold up the first VM", async (status) => {
  await expect(prepare(status)).resolves.toBeUndefined();
});

test('a webhook that is down holds up the first VM, unless the namespace has opted out', async () => {
  await expect(prepare(500)).rejects.toThrow('webhook');
  await expect(prepare(500, { [OPT_OUT_LABEL]: 'true' })).resolves.toBeUndefined();
});
