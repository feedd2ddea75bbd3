/** What a Release does when a version goes wrong. Each test has a namespace of its own. */
import { describe, expect, test } from 'vitest';
import type { Command } from '../../../crds/command.ts';
import { readAuditLog } from '../../support/audit/audit-log.ts';
import { findUpdateStarts } from '../../support/audit/release-order.ts';
import { type SharedOperator, useSharedOperator } from '../../support/shared-operator.ts';
import { variants } from '../../support/tier.ts';
import { aMember, aRelease, listOf, type MemberOptions, readImages, ringStage, untilRelease } from './fixture.ts';
import { closedWindow } from './shard-namespace.ts';

const KINDS = ['GameDeployment', 'GameStatefulSet', 'Deployment'] as const;
const useCluster = () => useSharedOperator('releases,gamedeployments,gamestatefulsets,deployments,commands');

type Members = Record<string, Pick<MemberOptions, 'kind' | 'spec'>>;

/** The member `t` is in the ring `test`, and all others are in `live`. */
function commit(cluster: SharedOperator, version: string, members: Members, stages: object[]) {
  const objects = Object.entries(members).map(([name, options]) =>
    aMember(name, { release: 'r', ring: name === 't' ? 'test' : 'live', version, ...options }),
  );
  return cluster.apply(listOf([...objects, aRelease('r', version, stages)]));
}

async function beginSecondVersion(cluster: SharedOperator, members: Members, stages: object[]) {
  await commit(cluster, '1', members, stages);
  await untilRelease(cluster, 'r', 'ReleaseCompleted');
  await commit(cluster, '2', members, stages);
}

const untilTags = (cluster: SharedOperator, tags: string) =>
  expect
    .poll(async () =>
      Object.entries(await readImages(cluster))
        .map(([app, image]) => image.replace('game', app))
        .join(' '),
    )
    .toBe(tags);

describe.each(variants(KINDS))('a %s in the test stage', (kind) => {
  const cluster = useCluster();
  const target = `${kind.toLowerCase()}/t`;

  test('blocks the release while it has no pods, and halts it when it is rolled back after its stage', async () => {
    const stages = [
      ringStage('test', { pause: { duration: 1 }, onFailure: 'abort' }),
      ringStage('live', closedWindow()),
    ];
    await beginSecondVersion(cluster, { t: { kind, spec: { replicas: 0 } }, a: {} }, stages);
    expect((await untilRelease(cluster, 'r', 'VersionNotRunning', 'test')).message).toContain(target);
    await cluster.kubectl('scale', target, '--replicas=2');
    await untilRelease(cluster, 'r', 'WaitingForWindow', 'live');
    await untilTags(cluster, 'a:1 t:2');

    await cluster.holdfast('rollback', target);
    await untilRelease(cluster, 'r', 'MemberReverted');
    await cluster.apply(aRelease('r', '2', [stages[0]!, ringStage('live')]));
    await untilTags(cluster, 'a:1 t:1');
    expect((await untilRelease(cluster, 'r', 'MemberReverted')).status?.phase).toBe('Halted');
    const { items } = await cluster.get('commands');
    expect(items.filter(({ spec }: Command) => spec.target.name === 'a')).toEqual([]);
  });
});

describe.each(variants(['resume', 'abort']))('a revert during a freeze', (verb) => {
  const cluster = useCluster();
  const updateStrategy = { type: 'InplaceUpdate', canary: { steps: [{ pause: {} }] } };
  const members: Members = {
    t: { spec: { updateStrategy } },
    a: {},
    b: { kind: 'GameStatefulSet' },
    c: { kind: 'Deployment' },
  };
  const stages = (live: object) => [ringStage('test'), ringStage('live', { pause: {}, ...live })];

  test(`restarts nothing until ${verb}, and then waits for no step, pause or window`, async () => {
    await beginSecondVersion(cluster, members, stages({}));
    await untilRelease(cluster, 'r', 'PausedByMember', 'test');
    await cluster.holdfast('resume', 'release/r', '--version=2', '--stage=test');
    await untilRelease(cluster, 'r', 'PausedByStage', 'live');
    await cluster.holdfast('pause', 'release/r', '--reason=tournament');

    await commit(cluster, '1', members, stages(closedWindow()));
    const readChanges = async () =>
      (await untilRelease(cluster, 'r', 'PausedByUser')).status?.revisions?.map(({ change }) => change);
    await expect.poll(readChanges).toEqual(Array(4).fill('Back'));
    await untilTags(cluster, 'a:2 b:2 c:2 t:2');
    await cluster.holdfast(verb, 'release/r', '--version=1');
    await untilTags(cluster, 'a:1 b:1 c:1 t:1');
    expect((await untilRelease(cluster, 'r', 'ReleaseCompleted')).status?.rollback).toBe(true);

    const starts = findUpdateStarts(
      await readAuditLog(cluster.stack.auditLogPath, cluster.namespace),
      cluster.namespace,
    );
    expect(starts.filter(({ image }) => image === 'game:1')).toHaveLength(4);
    if (verb === 'resume') expect(starts.flatMap(({ violations }) => violations)).toEqual([]);
  });
});
