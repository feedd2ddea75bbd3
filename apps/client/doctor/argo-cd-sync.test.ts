import { expect, test } from 'vitest';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { checkArgoCdSync } from './argo-cd-sync.ts';

const GROUPS: Record<string, string> = {
  GameDeployment: 'tkex.tencent.com',
  Deployment: 'apps',
  Release: 'holdfast.dev',
  ComputeNode: 'compute.holdfast.dev',
  HTTPRoute: 'gateway.networking.k8s.io',
};
const STEPS = [{ partition: 1 }, { pause: {} }];
const game = (name: string, canary?: object, labels?: object) =>
  anObject('GameDeployment', `default/${name}`, { spec: { updateStrategy: { canary } } }, { labels });
const web = (canary: object) =>
  anObject('Deployment', 'default/web', {}, { annotations: { 'holdfast.dev/canary': JSON.stringify(canary) } });

const LOBBY = game('lobby', { steps: STEPS });
const MEMBER = game('eu', { steps: STEPS }, { 'holdfast.dev/release': 'shards' });
const RELEASE = anObject('Release', 'default/shards');
const ROUTE = anObject('HTTPRoute', 'default/web');
const WEIGHTED = web({ traffic: { stableService: 'web', canaryService: 'web-canary' }, steps: [{ weight: 5 }] });
const OK = [expect.stringMatching(/^ok/)];
const warns = (pattern: string) => [expect.stringMatching(new RegExp(`^warning: .*${pattern}`))];

/** Checks one Application, with a list of objects for each of its waves. */
async function check(waves: KubernetesObject[][], ...syncOptions: string[]): Promise<string[]> {
  const resources = waves.flatMap((objects, wave) =>
    // Argo CD omits wave 0.
    objects.map(({ kind = '', metadata }) => ({ group: GROUPS[kind], kind, ...metadata, syncWave: wave || undefined })),
  );
  const fields = { spec: { syncPolicy: { syncOptions } }, status: { resources } };
  const context = doctorContext([anObject('Application', 'argocd/shop', fields), ...waves.flat()]);
  return linesOf(await checkArgoCdSync(context));
}

test('ApplyOutOfSyncOnly matters only to an Application with rollouts', async () => {
  const option = 'ApplyOutOfSyncOnly=true';
  expect(await check([[LOBBY]], option)).toEqual(warns(`application/shop -n argocd has ${option}.* Remove ${option}`));
  expect(await check([[anObject('Deployment', 'default/plain')]], option)).toEqual([]);
});

test('RespectIgnoreDifferences matters only to a route with weights', async () => {
  const option = 'RespectIgnoreDifferences=true';
  expect(await check([[WEIGHTED, ROUTE]], option)).toEqual(warns(`Remove ${option}`));
  expect(await check([[WEIGHTED, ROUTE]])).toEqual(OK);
  expect(await check([[WEIGHTED]], option)).toEqual(OK);
  expect(await check([[web({ steps: STEPS }), ROUTE]], option)).toEqual(OK);
});

test('a Release and its members need one wave', async () => {
  expect(await check([[MEMBER], [RELEASE]])).toEqual(warns('release/shards .* gamedeployment/eu, .*sync-wave: "1"'));
  expect(await check([[RELEASE], [MEMBER]])).toEqual(warns('sync-wave: "0"'));
  expect(await check([[game('other')], [RELEASE, MEMBER]])).toEqual(OK);
});

test('a VM may be in an earlier wave than its Release, but not in a later one', async () => {
  const vm = anObject('ComputeNode', 'default/db', {}, { labels: { 'holdfast.dev/release': 'shards' } });
  expect(await check([[vm], [RELEASE]])).toEqual(OK);
  expect(await check([[RELEASE], [vm]])).toEqual(warns('computenode/db'));
});

test('gives no all-clear for an Application whose workloads are in another cluster', async () => {
  const resources = [{ group: GROUPS.GameDeployment, kind: 'GameDeployment', ...LOBBY.metadata }];
  const context = doctorContext([anObject('Application', 'argocd/shop', { status: { resources } })]);
  expect(linesOf(await checkArgoCdSync(context))).toEqual([expect.stringMatching(/^skipped: .*application\/shop/)]);
});

test('has no finding for a user who may not list Applications', async () => {
  expect(await checkArgoCdSync(doctorContext([LOBBY], { isRestricted: true }))).toEqual([]);
});
