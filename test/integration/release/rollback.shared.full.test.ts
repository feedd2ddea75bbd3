/** The rollback of a Release with a new member, and with one that it reaches through a kubeconfig. */
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { bindMemberRole, createMemberAccount, kubeconfigSecret } from './clusters-account.ts';
import { aMember, aRelease, readImages, untilRelease } from './fixture.ts';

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
