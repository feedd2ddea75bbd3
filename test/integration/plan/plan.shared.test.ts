/** The main path of `holdfast plan`. The full tier has the seeded edits, the other kinds and the other ways to apply. */
import { expect, test } from 'vitest';
import { GATE_CLOSED_REASON } from '../../../core/well-known-keys.ts';
import { orderWrites, readAuditLog } from '../../support/audit/audit-log.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import { aConfigMap, aManifest, applyToTheEnd, markAuditLog, readPodWrites, runPlan, writeChart } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods');

test('a removed variable is planned as the recreation that follows, and the plan writes nothing', async () => {
  const spec = { replicas: 3, updateStrategy: { type: 'InplaceUpdate', partition: 1 } };
  await applyToTheEnd(cluster, aManifest('lobby', { spec, container: { env: [{ name: 'TOKEN', value: 'hunter2' }] } }));
  const edited = aManifest('lobby', { spec });
  const mark = await markAuditLog(cluster);

  const { code, stdout, stderr } = await runPlan(cluster, edited, '--fail-on=recreate');
  expect(stdout).toContain(
    'gamedeployment/lobby: recreates 2 pods, because containers[game].env cannot change in place',
  );
  expect(stdout).not.toContain('hunter2');
  expect({ code, stderr }).toEqual({ code: 4, stderr: 'holdfast: --fail-on recreate: gamedeployment/lobby\n' });
  const sent = (await readAuditLog(cluster.stack.auditLogPath, cluster.namespace)).filter(
    ({ userAgent }) => userAgent === 'holdfast/dev',
  );
  expect(sent.map(({ verb, objectRef }) => `${verb} ${objectRef?.resource}`)).toEqual([
    'patch gamedeployments',
    'create pods',
  ]);
  expect(orderWrites(sent)).toEqual([]);

  await applyToTheEnd(cluster, edited);
  const { deleted, created, imagePatched } = await readPodWrites(cluster, 'lobby', mark);
  expect(deleted).toEqual([...new Set(stdout.match(/lobby-\w{5}\b/g))].sort());
  expect([deleted.length, created.length, imagePatched.length]).toEqual([2, 2, 0]);
});

test('the readiness gate closes only once a Service selects the pods, as the plan says', async () => {
  const at = (image: string) =>
    aManifest('rooms', { spec: { replicas: 1, updateStrategy: { type: 'InplaceUpdate' } }, container: { image } });
  const spec = { selector: { app: 'rooms' }, ports: [{ port: 7777 }] };
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'rooms', namespace: cluster.namespace },
    spec,
  };
  const listGateWrites = async () =>
    (await readAuditLog(cluster.stack.auditLogPath, cluster.namespace)).filter(({ requestObject }) =>
      JSON.stringify(requestObject ?? {}).includes(`"reason":"${GATE_CLOSED_REASON}"`),
    );
  await applyToTheEnd(cluster, at('game:1'));
  expect((await runPlan(cluster, at('game:2'))).stdout).toMatch(/gate +stays open/);
  await applyToTheEnd(cluster, at('game:2'));
  expect(await listGateWrites()).toEqual([]);

  const { stdout } = await runPlan(cluster, listOf([service, at('game:3')]));
  expect(stdout).toMatch(/gate +closes before the restart, because Service rooms selects the pod/);
  await cluster.apply(service);
  await applyToTheEnd(cluster, at('game:3'));
  expect(await listGateWrites()).not.toEqual([]);
});

if (IS_FULL)
  test('a shard that a chart renames is planned as the deletion that Helm then makes', async () => {
    const shards = (...names: string[]) => names.map((name) => aManifest(name, { spec: { replicas: 2 } }));
    const kept = aConfigMap('kept', {}, { annotations: { 'helm.sh/resource-policy': 'keep' } });
    await cluster.helm(['install', 'c', writeChart(cluster, 'chart', [...shards('a', 'b'), kept])]);
    await cluster.waitFor('gamedeployment/b', 'Ready');
    const chart = writeChart(cluster, 'chart', shards('a', 'z'));
    const rendered = await cluster.helm(['template', 'c', chart]);

    const { code, stdout, stderr } = await runPlan(cluster, rendered, '--fail-on', 'restart,scale-in,blocked');
    expect(stdout).toContain(
      'Helm release c: deletes 1 object with 2 pods, which the input lacks\n  deletes  gamedeployment/b',
    );
    expect({ code, stderr }).toEqual({ code: 4, stderr: 'holdfast: --fail-on scale-in: gamedeployment/b\n' });

    await cluster.helm(['upgrade', 'c', chart]);
    await expect
      .poll(() => cluster.kubectl('get', 'gamedeployment/b', 'configmap/kept', '--ignore-not-found', '-oname'))
      .toBe('configmap/kept\n');
  });

if (IS_FULL)
  test('a stage without pods and a release label on a pod template each stop a pipeline', async () => {
    const manifests = (version: string) =>
      listOf([
        aMember('idle', { release: 'r', ring: 'test', version, spec: { replicas: 0 } }),
        aMember('live', { release: 'r', ring: 'live', version }),
        aManifest('stray', {
          metadata: { labels: { ring: 'live' }, annotations: { 'holdfast.dev/version': version } },
          podMetadata: { labels: { app: 'stray', 'holdfast.dev/release': 'r' } },
          container: { image: `game:${version}` },
        }),
        aRelease('r', version, [ringStage('test', { pause: { duration: 5 } }), ringStage('live')]),
      ]);
    await cluster.apply(manifests('1'));
    await untilRelease(cluster, 'r', 'ReleaseCompleted');

    const { code, stdout, stderr } = await runPlan(cluster, manifests('2'), '--fail-on=blocked');
    expect(stdout).toContain('No available pod of stage test runs version 2');
    expect(stdout).toContain('Blocked: gamedeployment/stray: holdfast.dev/release has no effect');
    expect({ code, stderr }).toEqual({
      code: 4,
      stderr: 'holdfast: --fail-on blocked: release/r, gamedeployment/stray\n',
    });

    await cluster.apply(manifests('2'));
    await untilRelease(cluster, 'r', 'VersionNotRunning', 'test');
  });
