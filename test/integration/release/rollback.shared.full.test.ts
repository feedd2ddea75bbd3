/** The rollback of a Release with a new member, and with one that it reaches through a kubeconfig. */
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { bindMemberRole, createMemberAccount, kubeconfigSecret } from './clusters-account.ts';
import { aMember, aRelease, listOf, readImages, ringStage, untilRelease } from './fixture.ts';

const hub = useSharedOperator('releases');
const eu = useSharedOperator('gamedeployments,deployments,commands');

test("another cluster needs the user's context, and a new member is named and kept", async () => {
  const account = await createMemberAccount(eu.stack, eu.namespace, 'hub');
  await bindMemberRole(eu.stack, eu.namespace, 'hub');
  await hub.apply(kubeconfigSecret('eu', account.kubeconfig));
  const clusters = [{ name: 'eu', kubeconfigSecret: 'eu', namespace: eu.namespace }];
  const ship = async (version: string, reason: string) => {
    await eu.apply(aMember('web', { release: 'r', ring: 'any', version, kind: 'Deployment' }));
    await hub.apply(aRelease('r', version, [{ name: 'europe', clusters: ['eu'], pause: {} }], { clusters }));
    await untilRelease(hub, 'r', reason);
  };
  await ship('1', 'ReleaseCompleted');
  // Timestamps have whole seconds, so a member of the same second would count as one of version 1.
  const { completionTime } = (await hub.get('release/r')).status;
  await expect.poll(() => Date.now()).toBeGreaterThan(Date.parse(completionTime) + 1000);
  await eu.apply(aMember('new', { release: 'r', ring: 'any', version: '2' }));
  await ship('2', 'PausedByStage');

  await expect(hub.holdfast('rollback', 'release/r')).rejects.toThrow(/\(eu\).*--cluster-context/);
  const context = (await eu.kubectl('config', 'current-context')).trim();
  expect(await hub.tryHoldfast('rollback', 'release/r', '--cluster-context', `eu=${context}`)).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/created after version 1.*eu\/gamedeployment\/new/),
  });
  await untilRelease(hub, 'r', 'ReleaseCompleted');
  await expect.poll(() => readImages(eu)).toEqual({ web: 'game:1', new: 'game:2' });
});

test('an interrupted rollback of an aborted version, which has no pod left to return, does not pause', async () => {
  const ship = async (version: string, reason: string) => {
    const members = ['test', 'live'].map((ring) => aMember(ring, { release: 'aborted', ring, version }));
    await hub.apply(
      listOf([...members, aRelease('aborted', version, [ringStage('test', { pause: {} }), ringStage('live')])]),
    );
    await untilRelease(hub, 'aborted', reason);
  };
  await ship('1', 'ReleaseCompleted');
  await ship('2', 'PausedByStage');
  await hub.holdfast('abort', 'release/aborted');
  await expect.poll(() => readImages(hub)).toEqual({ test: 'game:1', live: 'game:1' });
  await hub.kubectl('wait', 'pod', '--all', '--for=condition=Ready', '--timeout=-1s');
  await hub.holdfast('rollback', 'release/aborted', '--exclude', 'gamedeployment/live');
  await untilRelease(hub, 'aborted', 'VersionMismatch', 'live');
  await hub.holdfast('rollback', 'release/aborted');
  await untilRelease(hub, 'aborted', 'ReleaseCompleted');
});
