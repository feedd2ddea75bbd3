/**
 * Tests the client's errors against a real API server, and the server behavior that docs/write-protocol.md
 * relies on.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import { isOutcomeUnknown } from '../../../kubernetes/errors.ts';
import { mergePatch, strategicPatch } from '../../../kubernetes/patches.ts';
import { pods, secrets } from '../../../kubernetes/resource-types.ts';
import { compareResourceVersions } from '../../../kubernetes/resource-versions.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { type ApiServer, copyKubeconfig, startApiServer } from './api-server.ts';
import { failureOf, makePod } from './objects.ts';

let server: ApiServer;
let client: KubernetesClient;

beforeAll(async () => {
  server = await startApiServer();
  ({ client } = server);
});

afterAll(() => server?.stop());

let created = 0;

function createPod(caller = client): Promise<Pod> {
  created += 1;
  return caller.create(pods, makePod(`pod-${created}`, NAMESPACE), { timeoutMs: HANG_LIMIT_MS });
}

describe('compare and swap', () => {
  test('a patch with a stale resourceVersion is a conflict even when it changes nothing', async () => {
    const pod = await createPod();
    await client.patch(pods, pod.metadata, mergePatch(pod.metadata, { metadata: { labels: { a: '1' } } }));
    const failure = await failureOf(client.patch(pods, pod.metadata, mergePatch(pod.metadata, {})));
    expect(failure).toMatchObject({ reason: 'conflict', status: 409, sent: true });
    expect(isOutcomeUnknown(failure)).toBe(false);
  });

  test('a patch that changes nothing does not raise the resourceVersion', async () => {
    const pod = await createPod();
    const same = await client.patch(pods, pod.metadata, mergePatch(pod.metadata, {}));
    expect(same.metadata.resourceVersion).toBe(pod.metadata.resourceVersion);
  });

  test('a patch with another uid is invalid', async () => {
    const pod = await createPod();
    const failure = await failureOf(client.patch(pods, pod.metadata, mergePatch({ uid: 'other' }, {})));
    expect(failure).toMatchObject({ reason: 'invalid', status: 422 });
  });

  test('a strategic patch changes one container by its name', async () => {
    const pod = await createPod();
    const body = { spec: { containers: [{ name: 'main', image: 'registry.invalid/game:2' }] } };
    const patched = await client.patch(pods, pod.metadata, strategicPatch(pod.metadata, body));
    expect(patched.spec.containers).toMatchObject([{ name: 'main', image: 'registry.invalid/game:2' }]);
    expect(compareResourceVersions(patched.metadata.resourceVersion!, pod.metadata.resourceVersion!)).toBeGreaterThan(
      0,
    );
  });

  test('a status is replaced by PUT at the resourceVersion it was read at', async () => {
    const pod = await createPod();
    const running = await client.replaceStatus(pods, { ...pod, status: { phase: 'Running' } });
    expect(running.status?.phase).toBe('Running');
    const failure = await failureOf(client.replaceStatus(pods, { ...pod, status: { phase: 'Failed' } }));
    expect(failure).toMatchObject({ reason: 'conflict' });
  });
});

describe('deletion', () => {
  test.each([
    ['uid', { uid: 'other' }],
    ['resourceVersion', { resourceVersion: '1' }],
  ])('with a wrong %s is a conflict', async (_field, precondition) => {
    const pod = await createPod();
    expect(await failureOf(client.delete(pods, pod.metadata, precondition))).toMatchObject({ reason: 'conflict' });
  });

  test('repeated with its own preconditions is a conflict while the pod terminates', async () => {
    const pod = await createPod();
    const preconditions = { uid: pod.metadata.uid, resourceVersion: pod.metadata.resourceVersion };
    const deleted = await client.delete(pods, pod.metadata, preconditions);
    expect(deleted?.metadata.deletionTimestamp).toBeDefined();
    expect(await failureOf(client.delete(pods, pod.metadata, preconditions))).toMatchObject({ reason: 'conflict' });
  });

  test('a POST with the name of a terminating pod fails with alreadyExists', async () => {
    const pod = await createPod();
    await client.delete(pods, pod.metadata, { uid: pod.metadata.uid });
    const failure = await failureOf(client.create(pods, makePod(pod.metadata.name, NAMESPACE)));
    expect(failure).toMatchObject({ reason: 'alreadyExists', status: 409 });
  });

  test('returns the resourceVersion of the DELETED event', async () => {
    const pod = await createPod();
    const stop = new AbortController();
    const watch = client.watch(pods, {
      namespace: NAMESPACE,
      resourceVersion: pod.metadata.resourceVersion,
      timeoutSeconds: HANG_LIMIT_MS / 1000,
      signal: stop.signal,
    });
    const deleted = await client.delete(pods, pod.metadata, { gracePeriodSeconds: 0 });
    for await (const event of watch) {
      if (event.type !== 'DELETED' || event.object.metadata.uid !== pod.metadata.uid) continue;
      expect(event.object.metadata.resourceVersion).toBe(deleted?.metadata.resourceVersion);
      break;
    }
  });
});

describe('reading', () => {
  test("a list's resourceVersion runs ahead of every object in it", async () => {
    await createPod();
    await client.create(secrets, {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'ahead', namespace: NAMESPACE },
    });
    const list = await client.list(pods, { namespace: NAMESPACE });
    for (const pod of list.items) {
      expect(compareResourceVersions(list.resourceVersion, pod.metadata.resourceVersion!)).toBeGreaterThan(0);
    }
    expect(list.items[0]).toMatchObject({ apiVersion: 'v1', kind: 'Pod' });
  });

  test('a missing object fails with notFound', async () => {
    const failure = await failureOf(client.get(pods, { namespace: NAMESPACE, name: 'nobody' }));
    expect(failure).toMatchObject({ reason: 'notFound', status: 404, message: 'pods "nobody" not found' });
  });
});

describe('validation', () => {
  test('a dry run validates a pod without persisting it', async () => {
    const pod = await client.create(pods, makePod('dry-run', NAMESPACE), { dryRun: true });
    expect(pod.metadata.uid).toBeDefined();
    expect(await failureOf(client.get(pods, pod.metadata))).toMatchObject({ reason: 'notFound' });
  });

  test('the error for an invalid object includes field paths but no values', async () => {
    const pod = makePod('invalid', NAMESPACE);
    const env = [{ name: 'TOKEN=s3cret', value: 's3cret' }];
    pod.spec.containers = [{ name: 'main', image: 'x', env, imagePullPolicy: 's3cret' }];
    const failure = await failureOf(client.create(pods, pod, { dryRun: true }));
    expect(failure).toMatchObject({ reason: 'invalid', status: 422 });
    const { message, details } = failure as { message: string; details: unknown };
    expect(message).toContain('spec.containers[0].imagePullPolicy: Unsupported value');
    expect(message + JSON.stringify(details)).not.toContain('s3cret');
  });

  test('the error for an immutable field does not include the pod spec', async () => {
    const pod = makePod('unchangeable', NAMESPACE);
    pod.spec.containers[0]!.env = [{ name: 'TOKEN', value: 's3cret' }];
    const created = await client.create(pods, pod);
    const patch = mergePatch(created.metadata, { spec: { hostNetwork: true } });
    const failure = (await failureOf(client.patch(pods, created.metadata, patch))) as Error;
    expect(failure).toMatchObject({ reason: 'invalid' });
    expect(failure.message).toContain('spec: Forbidden: pod updates may not change fields');
    expect(failure.message).not.toContain('s3cret');
  });
});

describe('connections', () => {
  // The wait for a free connection counts against a call's timeout.
  const timeoutMs = HANG_LIMIT_MS;
  const list = (caller: KubernetesClient) => caller.list(secrets, { namespace: NAMESPACE, timeoutMs });
  const removePod = async (caller: KubernetesClient) => {
    const { metadata } = await createPod(caller);
    await caller.delete(pods, metadata, { uid: metadata.uid, gracePeriodSeconds: 0, timeoutMs });
  };

  test.each([
    { calls: '200 reads', count: 200, call: list },
    { calls: '40 deletes, which have a body', count: 40, call: removePod },
  ])('$calls at once share a few connections', async ({ count, call }) => {
    const pooled = createKubernetesClient({ kubeconfigPath: server.stack.kubeconfig, connections: 4 });
    let connected = 0;
    const countOne = () => {
      connected += 1;
    };
    subscribe('undici:client:connected', countOne);
    await Promise.all(Array.from({ length: count }, () => call(pooled)));
    unsubscribe('undici:client:connected', countOne);
    await pooled.close();
    expect(connected).toBeLessThanOrEqual(4);
  });

  test('many watches do not starve calls', async () => {
    const { resourceVersion } = (await createPod()).metadata;
    await createPod();
    const stop = new AbortController();
    const options = {
      namespace: NAMESPACE,
      resourceVersion,
      timeoutSeconds: HANG_LIMIT_MS / 1000,
      signal: stop.signal,
    };
    // Each watch stays open after its first event.
    await Promise.all(Array.from({ length: 40 }, () => client.watch(pods, options).next()));
    await expect(client.list(pods, { namespace: NAMESPACE })).resolves.toBeDefined();
    stop.abort();
  });

  test('nothing is sent after notAfter, and the outcome is known', async () => {
    const options = { notAfter: performance.now() - 1 };
    const failure = await failureOf(client.create(pods, makePod('too-late', NAMESPACE), options));
    expect(failure).toMatchObject({ reason: 'aborted', sent: false });
    expect(isOutcomeUnknown(failure)).toBe(false);
    expect(await failureOf(client.get(pods, { namespace: NAMESPACE, name: 'too-late' }))).toMatchObject({
      reason: 'notFound',
    });
  });
});

describe('credentials', () => {
  test('a rejected token is reloaded immediately', async () => {
    const { stack } = server;
    const tokenFile = join(stack.dir, 'rotating-token');
    let token: unknown;
    const kubeconfigPath = copyKubeconfig(stack, 'rotating', ({ user }) => {
      ({ token } = user);
      return { user: { 'auth-provider': { name: 'file', config: { tokenFile } } } };
    });
    writeFileSync(tokenFile, 'outdated');
    const rotating = createKubernetesClient({ kubeconfigPath });
    try {
      expect(await failureOf(rotating.list(pods, { namespace: NAMESPACE }))).toMatchObject({
        reason: 'unauthorized',
        status: 401,
      });
      writeFileSync(tokenFile, String(token));
      expect((await rotating.list(pods, { namespace: NAMESPACE })).resourceVersion).toMatch(/^\d+$/);
    } finally {
      await rotating.close();
    }
  });

  test('a missing kubeconfig fails with a clear message before anything is sent', async () => {
    const unconfigured = createKubernetesClient({ kubeconfigPath: join(tmpdir(), 'no-such-kubeconfig') });
    const failure = await failureOf(unconfigured.list(pods));
    expect(failure).toMatchObject({ reason: 'other', sent: false });
    expect((failure as Error).message).toMatch(/^no access to the cluster: .*no-such-kubeconfig/);
  });
});
