/** Runs the commands of the guide as they are printed, and checks each state of the pods that they cause. */
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { STATE_LABEL } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { AUTHORITY, MATCHMAKER } from '../../support/allocator.ts';
import { orderWrites, readAuditLog } from '../../support/audit/audit-log.ts';
import { isActive } from '../../support/audit/pod-predicates.ts';
import { PodReplay } from '../../support/audit/pod-replay.ts';
import { ROOT } from '../../support/commands.ts';
import { type SharedOperator, useSharedOperator } from '../../support/shared-operator.ts';
import { useAllocators } from '../allocator/fixture.ts';
import { untilFleet } from '../cli/match-fleet.ts';
import { aMember, aRelease, listOf, readImages, ringStage, untilRelease } from './fixture.ts';

const GUIDE = readFileSync(join(ROOT, 'docs/guides/patch-day.md'), 'utf8');
const guide = useSharedOperator('releases,gamedeployments,pods');
const studio = useSharedOperator('releases,gamedeployments,gamestatefulsets,deployments,pods');
const allocators = useAllocators(guide);

/** In the output, `…` stands for any text. */
const listSteps = (): { command: string; output: string }[] =>
  [...GUIDE.matchAll(/^```(sh|console)\n(.*?)^```/gms)].flatMap(([, language, body = '']) => {
    if (language === 'sh')
      return body
        .trim()
        .split('\n')
        .map((command) => ({ command, output: '…' }));
    const steps = body.replaceAll('\\\n', '').matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm);
    return [...steps].map(([, command = '', output = '']) => ({ command, output }));
  });

const squeeze = (text: string): string => text.trim().replace(/\s+/g, ' ');
const versionOf = ({ spec }: Pod): number => Number(spec.containers[0]?.image?.split(':')[1]);

/** The active pods after each write. */
async function listStates({ stack, namespace }: SharedOperator): Promise<Pod[][]> {
  const [replay, pods] = [new PodReplay(), new Map<string, Pod>()];
  const writes = orderWrites(await readAuditLog(stack.auditLogPath, namespace));
  return writes
    .filter(({ resource }) => resource === 'pods' || resource === 'pods/status')
    .map((write) => {
      for (const change of replay.changesOf(write)) {
        replay.apply(change, { isOurs: false, atMs: write.respondedMs, minReadySeconds: 0 });
        pods.set(change.uid, change.after);
      }
      return [...pods.values()].filter(isActive);
    });
}

/** The pods that are newer than a pod of the backend. */
function listAheadOfBackend(pods: Pod[]): string[] {
  const { true: backends = [], false: games = [] } = Object.groupBy(
    pods,
    ({ metadata }) => `${metadata.labels?.app === 'backend'}` as const,
  );
  const oldest = Math.min(...backends.map(versionOf));
  return games.filter((pod) => versionOf(pod) > oldest).map(({ metadata }) => metadata.name);
}

test('old and new clients get servers through a Release and its rollback, and no game is newer than its backend', async () => {
  await using allocator = await allocators.start();
  using dir = mkdtempDisposableSync(join(tmpdir(), 'patch-day-'));
  const [, manifest = ''] = /^```yaml\n(.*?)^```/ms.exec(GUIDE) ?? [];
  const files = {
    'game.yaml': manifest,
    'tls.crt': MATCHMAKER.cert,
    'tls.key': MATCHMAKER.key,
    'ca.crt': AUTHORITY.cert,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir.path, name), text);

  for (const { command, output } of listSteps()) {
    const [program, ...args] = command.split(' ');
    const script = `cd "$1" && NO_PROXY=localhost no_proxy=localhost ${command.replace(':8443', `:${allocator.port}`)}`;
    const printed =
      program === 'holdfast'
        ? await guide.holdfast(...args)
        : await guide.exec('bash', ['-o', 'pipefail', '-c', script, '-', dir.path]);
    expect(squeeze(printed), command).toMatch(
      new RegExp(`^${squeeze(output).split('…').map(RegExp.escape).join('.*')}$`),
    );
    if (program !== 'kubectl' || args[0] !== 'wait') continue;
    expect(await allocator.allocate({ gameServerSelectors: [{ matchLabels: { client: '42' } }] })).toMatchObject({
      status: 429,
    });
    expect(await readImages(guide)).toMatchObject({ backend: 'example/backend:42' });
  }

  const states = await listStates(guide);
  expect(states.flatMap(listAheadOfBackend)).toEqual([]);
  const serves41 = (pods: Pod[]) =>
    pods.some(({ metadata: { labels } }) => labels?.client === '41' && labels[STATE_LABEL] === 'free');
  expect(states.slice(states.findIndex(serves41)).every(serves41)).toBe(true);
  expect(states.some((pods) => pods.some((pod) => versionOf(pod) === 42))).toBe(true);
});

test('the status names a held zone and an old match, and a revert under a new name takes the backend last', async () => {
  const apply = (version: string, tag: string, heldOrdinals: number[] = []) => {
    const member = (name: string, ring: string, options: object) => {
      const object = aMember(name, { release: 'game', ring, version: tag, ...options });
      object.metadata.annotations['holdfast.dev/version'] = version;
      return object;
    };
    const zones = { replicas: 2, updateStrategy: { type: 'InplaceUpdate', heldOrdinals } };
    return studio.apply(
      listOf([
        aRelease(
          'game',
          version,
          ['backends', 'zones', 'fleets'].map((name) => ringStage(name)),
        ),
        member('backend', 'backends', { kind: 'Deployment' }),
        member('zone', 'zones', { kind: 'GameStatefulSet', spec: zones }),
        member('match', 'fleets', { spec: { fleet: { maxPods: 4 } } }),
      ]),
    );
  };
  await apply('1', '1');
  await untilRelease(studio, 'game', 'ReleaseCompleted');
  await untilFleet(studio, 'match', { free: 1 });
  await studio.holdfast('claim', 'gd/match', '--id', 'old');
  await apply('2', '2', [1]);
  await untilRelease(studio, 'game', 'ReleaseCompleted');
  expect(await studio.holdfast('get', 'release/game')).toMatch(
    /gamestatefulset\/zone +HeldOrdinals\s+These ordinals are held at another version: 1.*gamedeployment\/match +OldMatches/s,
  );

  await apply('3', '1', [1]);
  const { status } = await untilRelease(studio, 'game', 'ReleaseCompleted');
  expect(status).toMatchObject({ rollback: true });
  expect(status?.leftOut).toBeUndefined();
  expect(await studio.holdfast('get', 'release/game')).toMatch(/2 +fleets.*1 +zones.*0 +backends/s);
  await expect.poll(() => readImages(studio)).toEqual({ backend: 'game:1', zone: 'game:1', match: 'game:1' });
  expect((await listStates(studio)).flatMap(listAheadOfBackend)).toEqual([]);
});
