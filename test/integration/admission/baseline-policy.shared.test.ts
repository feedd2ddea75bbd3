/** Compares the policy `holdfast-baseline` with the API server's own Pod Security admission. */
import { beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { CASES, CONTAINER_CONTEXTS, NEWER_PODS, podOf } from './baseline-pods.ts';

const cluster = useSharedOperator('gamedeployments,gamestatefulsets,pods');
const [ENFORCE, RANGE] = ['pod-security.kubernetes.io/enforce', 'holdfast.dev/allowed-host-ports'];
const BASELINE = { [ENFORCE]: 'baseline', [`${ENFORCE}-version`]: 'v1.34' };
const OURS = { [ENFORCE]: 'privileged', [RANGE]: '7000-7999' };
const [theirs, ours] = ['baseline', 'ports'].map((suffix) => `${cluster.namespace}-${suffix}`) as [string, string];

/** `allowed`, or the message of the refusal. */
async function send(method: 'POST' | 'PATCH' | 'DELETE', path: string, body?: object) {
  const response = await cluster.stack.api(method, `/api/v1/namespaces${path}`, body);
  return response.status < 300 ? 'allowed' : (response.body as { message: string }).message;
}

const label = (namespace: string, labels: object) => send('PATCH', `/${namespace}`, { metadata: { labels } });
const create = (namespace: string, pod: object) => send('POST', `/${namespace}/pods?dryRun=All`, pod);
const patch = (namespace: string, path: string, body: object) =>
  send('PATCH', `/${namespace}/pods/${path}?dryRun=All`, body);
const withPort = (hostPort: number) => ({ ports: [{ containerPort: 80 }, { containerPort: 7000, hostPort }] });
const setImage = (namespace: string, pod: string, container: string) =>
  cluster
    .exec('kubectl', [
      'set',
      'image',
      `pod/${pod}`,
      `${container}=game:2`,
      `--namespace=${namespace}`,
      '--dry-run=server',
    ])
    .then(() => 'allowed', String);
const PRIVILEGED = { securityContext: { privileged: true } };

/** A refusal counts only if it comes from the admission under test. */
async function compare(request: (namespace: string) => Promise<string>) {
  const [expected, actual] = await Promise.all([request(theirs), request(ours)]);
  return [
    expected.includes('violates PodSecurity') ? 'refused' : expected,
    actual.includes('At the Pod Security level baseline') ? 'refused' : actual,
  ];
}
const both = (isAllowed: boolean) => (isAllowed ? ['allowed', 'allowed'] : ['refused', 'refused']);

beforeAll(async () => {
  const older = { plain: {}, root: { init: PRIVILEGED }, outside: { container: withPort(9000) } };
  for (const [namespace, labels] of [[theirs, BASELINE] as const, [ours, OURS] as const]) {
    await send('POST', '', { metadata: { name: namespace } });
    for (const [name, parts] of Object.entries(older)) {
      const pod = podOf({ ...parts, spec: { schedulingGates: [{ name: 'example.com/never' }] } }, name);
      await eventually('the pod exists', async () => (await send('POST', `/${namespace}/pods`, pod)) === 'allowed');
    }
    expect(await label(namespace, labels)).toBe('allowed');
  }
  const tryPrivileged = (namespace: string) => create(namespace, podOf({ init: PRIVILEGED }));
  await eventually('the labels count', async () => !(await compare(tryPrivileged)).includes('allowed'));
});

describe('the same response as baseline', () => {
  test('on a new pod', async () => {
    for (const [name, parts, isAllowed] of CASES)
      expect.soft(await compare((namespace) => create(namespace, podOf(parts))), name).toEqual(both(isAllowed));
  });

  test('of the newest Kubernetes', async () => {
    for (const parts of NEWER_PODS)
      expect.soft(await create(ours, podOf(parts)), JSON.stringify(parts)).toBe('allowed');
  });

  test('on an ephemeral container', async () => {
    for (const [securityContext, isAllowed] of CONTAINER_CONTEXTS) {
      const spec = { ephemeralContainers: [{ name: 'debug', image: 'debug:1', securityContext }] };
      const responses = await compare((namespace) => patch(namespace, 'plain/ephemeralcontainers', { spec }));
      expect.soft(responses, JSON.stringify(securityContext)).toEqual(both(isAllowed));
    }
  });

  test.each([
    ['root', { metadata: { labels: { a: 'b' }, annotations: { a: 'b' }, finalizers: ['example.com/a'] } }, true],
    ['root', { spec: { activeDeadlineSeconds: 1 } }, true],
    ['root/status', { status: { message: 'a' } }, true],
    ['root/ephemeralcontainers', { spec: { ephemeralContainers: [{ name: 'debug', image: 'debug:1' }] } }, false],
  ])('on a patch of the older pod %s: %j', async (path, body, isAllowed) => {
    expect(await compare((namespace) => patch(namespace, path, body))).toEqual(both(isAllowed));
  });

  test.each([
    ['plain', 'game', true],
    ['root', 'game', false],
    ['root', 'init', false],
  ])('on a new image in the older pod %s, for %s', async (pod, container, isAllowed) => {
    expect(await compare((namespace) => setImage(namespace, pod, container))).toEqual(both(isAllowed));
  });

  test('on the deletion of an older pod', async () => {
    expect(await compare((namespace) => send('DELETE', `/${namespace}/pods/root?dryRun=All`))).toEqual(both(true));
  });
});

describe('host ports', () => {
  test.each([7000, 7999, 6999, 8000, 22])('%i is allowed only if it is in the range', async (port) => {
    const response = port >= 7000 && port <= 7999 ? 'allowed' : `The host port ${port} is outside the range 7000-7999`;
    for (const parts of [{ container: withPort(port) }, { init: withPort(port) }]) {
      expect(await create(theirs, podOf(parts))).toContain('violates PodSecurity');
      expect(await create(ours, podOf(parts))).toContain(response);
    }
  });

  test('an older pod outside the range can still be updated in place', async () => {
    expect(await setImage(ours, 'outside', 'game')).toBe('allowed');
  });

  test.each(['', '7000', '7999-7000', '0-10', '7000-70000', 'all'])('the label %j is refused', async (value) => {
    expect(await label(ours, { [RANGE]: value })).toContain('must be a range of ports');
  });

  test('the label cannot be removed while the level is privileged, and not by an admin of the namespace', async () => {
    expect(await label(ours, { [RANGE]: null })).toContain('would admit privileged pods');
    const inOurs = (...args: string[]) => cluster.exec('kubectl', [...args, `--namespace=${ours}`]);
    await inOurs('create', 'rolebinding', 'team', '--clusterrole=admin', '--user=team');
    await eventually('the binding counts', () => inOurs('get', 'namespace', ours, '--as=team'));
    await expect(inOurs('label', '--overwrite', 'namespace', ours, `${RANGE}=1-9`, '--as=team')).rejects.toThrow(
      'cannot patch resource "namespaces"',
    );
  });
});

const KINDS = ['GameDeployment', 'GameStatefulSet'];

function aWorkload(kind: string, from: number, to: number, replicas = 1) {
  const name = kind.toLowerCase();
  const containers = [{ name: 'game', image: 'game:1', ports: [{ name: 'game', containerPort: 7000 }] }];
  const template = { metadata: { labels: { app: name } }, spec: { containers } };
  const spec = {
    replicas,
    hostPorts: [{ name: 'game', from, to }],
    selector: { matchLabels: { app: name } },
    template,
  };
  const service = kind === 'GameStatefulSet' && { serviceName: name };
  return { apiVersion: 'tkex.tencent.com/v1alpha1', kind, metadata: { name }, spec: { ...spec, ...service } };
}

test.each(KINDS)('a %s is refused if a part of its range is outside', async (kind) => {
  const args = ['create', '--filename=-', '--dry-run=server', `--namespace=${ours}`];
  const tryRange = (from: number, to: number) => cluster.exec('kubectl', args, aWorkload(kind, from, to)).catch(String);
  expect(await tryRange(7000, 7999)).toContain('created');
  expect(await tryRange(7000, 8000)).toContain('spec.hostPorts: a part of 7000-8000 is outside the range 7000-7999');
  expect(await tryRange(6999, 7000)).toContain('is outside the range');
});

// It waits for the backoff of refused creates.
if (IS_FULL)
  test.each(KINDS)('a stored %s is told what it needs, and then runs', async (kind) => {
    const [target, { namespace }] = [`${kind}/${kind.toLowerCase()}`, cluster];
    const first = 23_000 + 100 * KINDS.indexOf(kind);
    const readStatus = async () => JSON.stringify((await cluster.get(target)).status?.conditions);

    expect(await label(namespace, { ...BASELINE, [RANGE]: null })).toBe('allowed');
    await expect.poll(() => create(namespace, podOf({ init: PRIVILEGED }))).toContain('violates PodSecurity');
    await cluster.apply(aWorkload(kind, 9000, 9009));
    await expect.poll(readStatus).toMatch(/the policy holdfast-baseline .*violates PodSecurity/);

    await label(namespace, { ...OURS, [RANGE]: `${first}-${first + 9}` });
    await expect.poll(readStatus).toMatch(/The host port 900\d is outside the range/);
    await cluster.apply(aWorkload(kind, 9000, 9009, 2));
    await cluster.apply(aWorkload(kind, first, first + 9));
    await cluster.waitFor(target, 'Ready');
  });
