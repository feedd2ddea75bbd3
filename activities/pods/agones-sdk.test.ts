import { expect, it, vi } from 'vitest';
import { revisionTemplateOf } from '../../core/config-maps/template.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { ACCOUNT_CHECK_MS, AgonesSdk, prepareSdk } from './agones-sdk.ts';

const fleet = aWorkload({ fleet: { maxPods: 9, agonesSdk: true } });
const template = revisionTemplateOf(fleet);

function setUp() {
  const [create, clock] = [vi.fn(), { nowMs: 0 }];
  const get = vi.fn();
  const client = { create, get } as unknown as KubernetesClient;
  const sdk = new AgonesSdk({ image: 'holdfast:1', listName: 'matches' }, client, () => clock.nowMs);
  return { create, get, sdk, clock, prepare: (workload = fleet) => prepareSdk(sdk, workload, template) };
}

it('names the chart value and the flag if the feature is off', async () => {
  expect(await prepareSdk(undefined, fleet, template)).toMatch(/agonesSdk\.enabled=true.*--agones-sdk-image/);
  expect(await prepareSdk(undefined, fleet, fleet.spec.template)).toBeUndefined();
});

it('creates the account once for many pods, and again later or in a recreated namespace', async () => {
  const { create, clock, prepare } = setUp();
  await Promise.all([prepare(), prepare(), prepare()]);
  expect(create.mock.calls.map(([type]) => type.kind)).toEqual(['ServiceAccount', 'RoleBinding']);
  await prepare({ ...fleet, metadata: { ...fleet.metadata, uid: 'recreated' } });
  expect(create).toHaveBeenCalledTimes(4);
  clock.nowMs += ACCOUNT_CHECK_MS;
  await prepare();
  expect(create).toHaveBeenCalledTimes(6);
});

it.each([
  ['notFound', 'needs the ClusterRole'],
  ['forbidden', 'its RoleBinding'],
] as const)('reports a binding that fails with %s, and tries again', async (reason, text) => {
  const { create, prepare } = setUp();
  create.mockRejectedValueOnce(apiError('alreadyExists')).mockRejectedValueOnce(apiError(reason));
  expect(await prepare()).toContain(text);
  expect(await prepare()).toBeUndefined();
});

const own = { ...template, spec: { ...template.spec, serviceAccountName: 'worker' } };
const allowing =
  (verbs: string[]) =>
  async (_: unknown, { spec }: { spec: { resourceAttributes: { verb: string } } }) => ({
    status: { allowed: verbs.includes(spec.resourceAttributes.verb) },
  });

it.each([
  [[], false],
  [['patch', 'claim'], false],
  [['patch', 'agones-sdk'], true],
  [['patch', 'claim', 'agones-sdk'], true],
  [['patch', 'claim', 'update'], true],
  [['patch'], true],
])('an own account with %j has what the sidecar needs: %s', async (verbs, isEnough) => {
  const { create, sdk } = setUp();
  create.mockImplementation(allowing(verbs));
  expect(await prepareSdk(sdk, fleet, own)).toBeUndefined();
  const problem = await sdk.checkOwnAccount(fleet, own);
  expect(problem).toEqual(isEnough ? undefined : expect.stringMatching(/worker lacks .*create rolebinding/));
  expect(create.mock.calls.filter(([{ kind }]) => kind !== 'LocalSubjectAccessReview')).toEqual([]);
});

it('asks again at once after a problem, and lets the pod go if it may not ask', async () => {
  const { create, get, sdk } = setUp();
  create.mockImplementation(allowing(['patch']));
  get.mockRejectedValueOnce(apiError('notFound')).mockRejectedValueOnce(apiError('forbidden'));
  expect(await sdk.checkOwnAccount(fleet, own)).toMatch(/does not exist. Run `kubectl create serviceaccount [^`]+`.$/);
  expect(await sdk.checkOwnAccount(fleet, own)).toBeUndefined();
});

it('puts no invalid name into a command', async () => {
  const { create, get, sdk } = setUp();
  create.mockImplementation(allowing([]));
  get.mockRejectedValue(apiError('notFound'));
  const problem = await sdk.checkOwnAccount(fleet, { ...own, spec: { ...own.spec, serviceAccountName: 'a; echo b' } });
  expect(problem).toBe('spec.template.spec.serviceAccountName is not a valid name of a ServiceAccount.');
});
