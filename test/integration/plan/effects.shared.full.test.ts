/** What `--fail-on` blames on an apply, and what it does not. */

import { expect, test, vi } from 'vitest';
import { UNTIL_HUNG } from '../../support/hang-limit.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import {
  aManifest,
  aPassingHook,
  applyToTheEnd,
  markAuditLog,
  planBothWays,
  planInProcess,
  readPodWrites,
  runPlan,
  type Shape,
} from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,deployments,pods');

const plan = async (input: object) => await planInProcess(cluster, input, 'server');
const until = (probe: () => Promise<unknown>, wanted: object) =>
  vi.waitFor(async () => expect(await probe()).toMatchObject(wanted), UNTIL_HUNG);
const applyAs = (manager: string, manifest: object) =>
  cluster.exec('kubectl', ['apply', '--server-side', `--field-manager=${manager}`, '-f', '-'], manifest);

test.concurrent('a new version of a Release sets the stored members going', async () => {
  const members = (version: string) => [
    aMember('shard', { release: 'eu', ring: 'live', version }),
    aMember('site', { release: 'eu', ring: 'live', version, kind: 'Deployment' }),
  ];
  const release = (version: string) => aRelease('eu', version, [ringStage('live')]);
  await cluster.apply(listOf([...members('1'), release('1')]));
  await untilRelease(cluster, 'eu', 'ReleaseCompleted');
  await cluster.apply(listOf(members('2')));
  const moved = { source: 'the cluster', change: 'none', affectedBy: ['release/eu'], blockers: [] };
  await until(() => plan(release('2')), [{ blockers: [] }, { ...moved, name: 'site' }, { ...moved, name: 'shard' }]);
  expect(await runPlan(cluster, release('2'), '--fail-on=restart,blocked')).toMatchObject({
    code: 4,
    stderr: 'holdfast: --fail-on restart: deployment/site, gamedeployment/shard\n',
  });
  expect(await plan(release('1'))).toHaveLength(1);
});

test.concurrent('a member Deployment without the canary annotation blocks its Release', async () => {
  const metadata = {
    labels: { 'holdfast.dev/release': 'us', ring: 'live' },
    annotations: { 'holdfast.dev/version': '1' },
  };
  await cluster.apply(aManifest('bare', { kind: 'Deployment', metadata }));
  expect(await plan(aRelease('us', '1', [ringStage('live')]))).toMatchObject([
    { blockers: [expect.stringContaining('deployment/bare: it lacks the annotation')] },
  ]);
});

const withHook = (templateName: string) => ({ preDeleteUpdateStrategy: { hook: { templateName } } });

test.concurrent('a missing HookTemplate sets a blocked rollout going, also outside the input', async () => {
  const build = (image: string) =>
    aManifest('late', { container: { image }, spec: { replicas: 2, ...withHook('late') } });
  await applyToTheEnd(cluster, build('game:1'));
  await applyToTheEnd(cluster, aManifest('idle', { spec: withHook('late') }));
  await cluster.apply(build('game:2'));
  const hook = aPassingHook('late');
  for (const input of [hook, listOf([build('game:2'), hook])])
    expect(await runPlan(cluster, input, '--fail-on=restart')).toMatchObject({
      code: 4,
      stdout: expect.not.stringContaining('idle'),
      stderr: 'holdfast: --fail-on restart: gamedeployment/late\n',
    });
  const mark = await markAuditLog(cluster);
  await cluster.apply(hook);
  await until(() => readPodWrites(cluster, 'late', mark), { deleted: { length: 2 } });
});

test.concurrent('a scale-in that waits for its hook is not blamed on a label', async () => {
  const build = (replicas: number, metadata = {}) =>
    aManifest('held', { metadata, spec: { replicas, ...withHook('never') } });
  await applyToTheEnd(cluster, build(4));
  await cluster.apply(build(2));
  const codeOf = async (input: object) => (await runPlan(cluster, input, '--fail-on=scale-in,recreate')).code;
  const labeled = build(2, { labels: { chart: '2' } });
  expect(await plan(labeled)).toMatchObject([
    { workload: { earlierScaleIn: 2, totals: { scaleIn: 2, surgeDelete: 0 } } },
  ]);
  expect(await codeOf(labeled)).toBe(0);
  expect(await codeOf(build(1))).toBe(4);
  expect(await codeOf(aManifest('held', { spec: { replicas: 2 } }))).toBe(4);
  expect(await codeOf(aPassingHook('never'))).toBe(4);
});

test.concurrent('a pod that PodSecurity forbids is a blocker', async () => {
  const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' };
  await cluster.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'strict', labels } });
  for (const kind of ['GameDeployment', 'Deployment'] as const) {
    const build = (container = {}) => aManifest('root', { kind, metadata: { namespace: 'strict' }, container });
    await until(
      () => plan(build({ securityContext: { privileged: true } })),
      [{ blockers: [expect.stringContaining('violates PodSecurity')] }],
    );
    expect(await plan(build())).toMatchObject([{ change: 'create', blockers: [], warnings: [] }]);
  }
});

test.concurrent('both dry runs agree on what changes the template of a Deployment', async () => {
  const container = {
    resources: { limits: { cpu: 0.5 } },
    env: [{ name: 'A', value: '' }],
    ports: [{ containerPort: 80 }],
  };
  const build = (shape: Shape = {}) =>
    aManifest('web', {
      kind: 'Deployment',
      podSpec: { hostNetwork: true, ...shape.podSpec },
      container: { ...container, ...shape.container },
    });
  await applyToTheEnd(cluster, build());
  expect((await planBothWays(cluster, build())).change).toBe('none');
  for (const edit of [
    { podSpec: { enableServiceLinks: true } },
    { container: { ports: [{ containerPort: 80, hostPort: 80 }] } },
    { container: { resources: { limits: { cpu: 0.5 }, requests: { cpu: 0.5 } } } },
  ])
    expect((await planBothWays(cluster, build(edit))).workload?.totals.recreate).toBe(1);
});

test.concurrent.for([
  ['kustomize-controller', { labels: { 'kustomize.toolkit.fluxcd.io/name': 'apps' } }],
  [
    'argocd-controller',
    { labels: { 'app.kubernetes.io/instance': 'shop' }, annotations: { 'argocd.argoproj.io/tracking-id': 'shop' } },
  ],
] as const)('the tracking metadata of %s is no change', async ([manager, metadata]) => {
  await applyAs(manager, aManifest(manager, { metadata }));
  await cluster.waitFor(`gamedeployment/${manager}`, 'Ready');
  expect((await planBothWays(cluster, aManifest(manager))).change).toBe('none');
});

test.concurrent('a kubectl apply of a label does not hide the real applier, and a full one is named', async () => {
  const build = (...names: string[]) =>
    aManifest('mix', { kind: 'Deployment', container: { env: names.map((name) => ({ name, value: '1' })) } });
  await applyAs('helm', build('A', 'B'));
  await cluster.waitFor('deployment/mix', 'Available');
  await cluster.apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'mix', labels: { team: 'x' } } });
  expect(await planBothWays(cluster, build('A'))).toMatchObject({
    appliedAs: 'server-side apply by helm',
    warnings: [],
    workload: { totals: { recreate: 1 } },
  });
  await cluster.apply(build('A', 'B'));
  expect(await plan(build('A'))).toMatchObject([{ warnings: [expect.stringContaining('Several tools')] }]);
});

test.concurrent('--fail-on warns of a skipped kind that has pods', async () => {
  const input = { ...aManifest('db', { kind: 'Deployment' }), kind: 'StatefulSet' };
  expect(await runPlan(cluster, input, '--fail-on=restart')).toMatchObject({
    code: 0,
    stderr: 'holdfast: warning: --fail-on does not check the pods of statefulset/db\n',
  });
});
