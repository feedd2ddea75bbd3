/** File ownership and Pod Security of a VM's pod, which only a real kubelet shows. */
import { cpSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { buildBinaries } from '../../../tools/devstack/build.ts';
import { run } from '../../../tools/devstack/run.ts';
import { withScratch } from '../../../tools/devstack/scratch.ts';
import { buildGuestDisk, GUEST_PORTS } from '../../../tools/devstack/vm/guest.ts';
import { GuestVm, guestManifest } from '../../../tools/devstack/vm/guest-vm.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { bootVm, diskDirectory, type VmFixture } from './fixture.ts';
import { createUser } from './user.ts';

const image = { containerDisk: 'devstack/private-disk:1' };

const REFUSED = 'At the Pod Security level baseline';

/** Neither by the user's own request, nor through a controller. */
async function expectNoCopyOfPod(user: Commands, { metadata: { name, labels }, spec }: Pod) {
  await expect(user.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'copy' }, spec })).rejects.toThrow(
    REFUSED,
  );
  await expect(user.kubectl('set', 'image', `pod/${name}`, 'prepare=other')).rejects.toThrow(REFUSED);
  await expect(user.kubectl('exec', name, '--container=prepare', '--', 'true')).rejects.toThrow('No command may run');
  await expect(user.kubectl('delete', 'serviceaccount', AGENT_ACCOUNT)).rejects.toThrow('keeps privileged pods out');
  const matchLabels = { ...labels, app: 'copy' };
  const workload = { selector: { matchLabels }, template: { metadata: { labels: matchLabels }, spec } };
  for (const [apiVersion, kind] of [
    [API_VERSION, 'GameDeployment'],
    ['apps/v1', 'Deployment'],
  ]) {
    await user.apply({ apiVersion, kind, metadata: { name: 'copy' }, spec: { ...workload, replicas: 1 } });
    await expect.poll(async () => JSON.stringify((await user.get(`${kind}/copy`)).status ?? {})).toContain(REFUSED);
    await user.kubectl('delete', `${kind}/copy`);
  }
}

export function testPodSecurity(fixture: VmFixture): void {
  beforeAll(() =>
    withScratch(async (cwd) => {
      cpSync(await buildGuestDisk(), join(cwd, 'disk/disk.img'));
      await run('tar', ['--create', '--file=layer.tar', '--owner=:107', '--mode=u=rX,go=', 'disk'], { cwd });
      const { crane } = await buildBinaries(['crane'], () => {});
      const reference = `${fixture.stack.env.DEVSTACK_REGISTRY}/${image.containerDisk}`;
      await run(crane, ['append', '--new_layer=layer.tar', `--new_tag=${reference}`], { cwd });
      await run(crane, ['mutate', '--set-platform=linux/amd64', reference]);
    }),
  );

  test("boots from a node directory that only root can enter, and that no pod of the VM's author can mount", async () => {
    const user = await createUser(fixture);
    await eventually('the role counts', () => user.apply(guestManifest('local', { image })));
    const vm = new GuestVm(fixture.stack, 'local');
    await vm.waitForBoot();
    expect(statSync(await diskDirectory(fixture.stack, vm))).toMatchObject({ uid: 0, mode: 0o40700 });
    await expectNoCopyOfPod(user, await vm.pod());
    await vm.delete();
  });

  test('boots under Pod Security restricted, in User mode with a claim', async () => {
    await fixture.kubectl('label', 'namespace/default', 'pod-security.kubernetes.io/enforce=restricted');
    const network = { mode: 'User', ports: [{ port: GUEST_PORTS.http }] };
    const vm = await bootVm(fixture, 'claim', {
      image,
      network,
      root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 },
    });
    expect(await vm.run('echo written >/data/file && sync && cat /data/file')).toBe('written');
  });
}
