/** examples/vm-pool with the chart's defaults, as a user without cluster rights runs it. The tests depend on their order. */
import { setTimeout as delay } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import { publishImage } from '../../../tools/devstack/images/build.ts';
import { containerDiskOf, GUEST_MEMORY_MIB, GUEST_PORTS, runInGuest } from '../../../tools/devstack/vm/guest.ts';
import { buildGuestWith } from '../../../tools/devstack/vm/guest-programs.ts';
import { clusterEndpoint, GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { VM_PREREQUISITES } from '../../../tools/devstack/vm/operator.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { type ChartFixture, useChart } from '../chart.ts';
import { expectNoForbiddenWrites } from './fixture.ts';
import { createUser } from './user.ts';

const CHART = ['web', 'examples/vm-pool'];
const VALUES = { resources: { vcpus: 1, memoryMiB: GUEST_MEMORY_MIB }, port: GUEST_PORTS.http, path: '/health' };
/** The bad image passes its probe, so only the hook can stop it. */
const START_SCRIPTS = { 1: 'echo ok >/www/health', 2: 'echo ok >/www/health', bad: '' };
const DATA_DISK = '/dev/$(grep -lx data /sys/block/*/serial | cut -d/ -f4)';
const READ_GUEST = `cat /run/version /sys/class/dmi/id/product_uuid /sys/class/net/eth0/address; head -n 1 ${DATA_DISK}`;

const imageOf = (version: string) => `example/web:${version}`;

describeWith(VM_PREREQUISITES, 'a pool of three VMs', () => {
  const cluster = useChart(1);
  let user: ChartFixture;
  let vms: GuestVm[];

  const readGuests = () => Promise.all(vms.map(async (vm) => (await vm.run(READ_GUEST)).split('\n')));
  const upgradeTo = (version: string) =>
    user.helm(['upgrade', ...CHART, '--reuse-values', `--set=image=${imageOf(version)}`]);
  const waitForRelease = () => user.tryHoldfast('status', 'release/web');

  beforeAll(async () => {
    for (const [version, script] of Object.entries(START_SCRIPTS)) {
      const startScript = `echo ${version} >/run/version; ${script}`;
      const build = () => buildGuestWith({ folder: 'web', packages: [], programs: [], startScript });
      await publishImage(containerDiskOf(build), `${cluster.stack.env.DEVSTACK_REGISTRY}/${imageOf(version)}`);
    }
    user = await createUser(cluster);
    const role = ['--clusterrole=holdfast-hook-author', '--serviceaccount=default:team'];
    await cluster.kubectl('create', 'rolebinding', 'hook-author', ...role);
    await user.helm(['install', ...CHART, `--set=image=${imageOf('1')}`], VALUES);
    expect(await waitForRelease()).toMatchObject({ code: 0 });
    vms = [0, 1, 2].map((index) => new GuestVm(cluster.stack, `web-${index}`));
    for (const vm of vms) await vm.run(`echo data of ${vm.name} | dd of=${DATA_DISK} conv=fsync`);
  });

  /** Calls the Service again and again until `work` ends, and expects an answer each time. Returns the versions that answered. */
  async function callServiceDuring(work: () => Promise<unknown>): Promise<string[]> {
    const service = clusterEndpoint(cluster.stack, (await user.get('service/web')).spec.clusterIP);
    const [versions, failures] = [new Set<string>(), [] as string[]];
    let isOver = false;
    const call = async () => {
      while (!isOver) {
        await runInGuest(service, 'until cat /run/version 2>/dev/null; do usleep 100000; done', 30).then(
          (version) => versions.add(version),
          (error) => failures.push(`${new Date().toISOString()} ${error.message}`),
        );
        await delay(250);
      }
    };
    await Promise.all([call(), work().finally(() => (isOver = true))]);
    expect(failures).toEqual([]);
    return [...versions].toSorted();
  }

  test('takes a good image, and keeps its identities and data disks', async () => {
    const before = await readGuests();
    expect(before.map(([version, , , data]) => [version, data])).toEqual(vms.map((vm) => ['1', `data of ${vm.name}`]));
    const versions = await callServiceDuring(async () => {
      await upgradeTo('2');
      expect(await waitForRelease()).toMatchObject({ code: 0 });
    });
    expect(versions).toEqual(['1', '2']);
    expect(await readGuests()).toEqual(before.map((guest) => guest.with(0, '2')));
  });

  test.each(['bad', 'mistyped'])('stops the %s image at its first stage, and undoes it', async (version) => {
    const [canary, ...rest] = vms as [GuestVm, ...GuestVm[]];
    await canary.run(`echo before ${version} >/data/note && sync`);
    const [before, bootIds] = [await readGuests(), await Promise.all(rest.map((vm) => vm.bootId()))];
    await callServiceDuring(async () => {
      await upgradeTo(version);
      expect((await waitForRelease()).code).not.toBe(0);
      await eventually('the canary is back on its previous root disk', () => canary.run('cat /data/note', 15));
      await user.waitFor('computenode/web-0', 'Ready');
    });
    expect(await canary.run('cat /data/note')).toBe(`before ${version}`);
    expect(await readGuests()).toEqual(before);
    expect(await Promise.all(rest.map((vm) => vm.bootId()))).toEqual(bootIds);
  });

  test('restarts nothing when the values return to the good image', async () => {
    const readBootIds = () => Promise.all(vms.map((vm) => vm.bootId()));
    const bootIds = await readBootIds();
    await upgradeTo('2');
    expect(await waitForRelease()).toMatchObject({ code: 0 });
    expect(await readBootIds()).toEqual(bootIds);
    expectNoForbiddenWrites(cluster.stack);
  });
});
