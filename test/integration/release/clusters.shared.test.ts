/** A Release that reaches members through a kubeconfig. Here it leads to another namespace; clusters.full.test.ts has two API servers. */
import { expect, test } from 'vitest';
import type { Command } from '../../../crds/command.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { bindMemberRole, createMemberAccount, kubeconfigSecret } from './clusters-account.ts';
import { aMember, aRelease, readImages, untilRelease } from './fixture.ts';

const hub = useSharedOperator('releases');
const eu = useSharedOperator('gamedeployments,commands');

test("a version reaches the members of another cluster through Commands of the kubeconfig's account", async () => {
  const account = await createMemberAccount(eu.stack, eu.namespace, 'hub');
  await bindMemberRole(eu.stack, eu.namespace, 'hub');
  await hub.apply(kubeconfigSecret('eu', account.kubeconfig));
  const clusters = [{ name: 'eu', kubeconfigSecret: 'eu', namespace: eu.namespace }];
  for (const version of ['1', '2']) {
    await eu.apply(aMember('world', { release: 'shards', ring: 'any', version }));
    await hub.apply(aRelease('shards', version, [{ name: 'europe', clusters: ['eu'] }], { clusters }));
    await untilRelease(hub, 'shards', 'ReleaseCompleted');
    expect(await readImages(eu)).toEqual({ world: `game:${version}` });
  }
  const sent = (await eu.get('commands')).items.map(({ spec }: Command) => `${spec.verb} ${spec.user}`);
  expect(new Set(sent)).toEqual(new Set([`admit ${account.user}`, `confirm ${account.user}`]));
});
