/** VMs on a real node that a release's controller and images created go on under this checkout's. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { run } from '../../../devstack/run.ts';
import type { Devstack } from '../../../devstack/stack.ts';
import { GuestVm } from '../../../devstack/vm/guest-vm.ts';
import { publishVmImages, VM_IMAGES } from '../../../devstack/vm/images.ts';
import { VM_PREREQUISITES, vmInstallFlags, waitForNodeAgent } from '../../../devstack/vm/operator.ts';
import { computeNodeId } from '../../../workflows/ids.ts';
import { expectResize, expectRestore, expectReuse } from '../../e2e/vm/disk-scenarios.ts';
import { bootVm, expectDataToSurvive, expectNoForbiddenWrites, waitForAgent } from '../../e2e/vm/fixture.ts';
import { MOVES, MOVES_AND_BOOTS } from '../../e2e/vm/migration/matrix.ts';
import { Move } from '../../e2e/vm/migration/move.ts';
import { releasesWith } from '../../replay/releases.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { checkOut, type Installation, withRelease } from './release.ts';
import { exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const RELEASED_IMAGES = { agent: 'devstack/vm-agent:released', runtime: 'devstack/vm-runtime:released' };

const idOf = (name: string) => computeNodeId({ namespace: 'default', name });

/** The release's own code builds its images and pushes them as `VM_IMAGES`, so they are copied to other tags. */
async function publishReleasedImages(checkout: string, { env }: Devstack) {
  const script = 'await (await import(process.argv[1])).publishVmImages({ env: JSON.parse(process.argv[2]) })';
  const args = [join(checkout, 'devstack/vm/images.ts'), JSON.stringify(env)];
  await run(process.execPath, ['--input-type=module', '--eval', script, ...args], { cwd: checkout });
  const registry = env.DEVSTACK_REGISTRY;
  for (const name of ['agent', 'runtime'] as const) {
    // The label changes the image ID. A kubelet would report identical images under one name.
    const flags = ['--label=released=true', `--tag=${registry}/${RELEASED_IMAGES[name]}`];
    await commandsFor(env).exec('crane', ['mutate', `${registry}/${VM_IMAGES[name]}`, ...flags]);
  }
}

async function prepareRelease(checkout: string, stack: Devstack) {
  await publishReleasedImages(checkout, stack);
  await publishVmImages(stack);
  return { install: vmInstallFlags(RELEASED_IMAGES), controller: ['--vms'] };
}

async function bootWithData(installation: Installation, name: string, spec?: object) {
  const vm = await bootVm(installation, name, spec);
  await vm.run(`echo ${name} >/data/name && sync`);
  return vm;
}

async function stop({ temporal }: Installation, vm: GuestVm) {
  await temporal.workflow.getHandle(idOf(vm.name)).signal('stop');
  await vm.waitForPhase('Stopped');
}

async function runningImages(vm: GuestVm) {
  const { containerStatuses = [], initContainerStatuses = [] } = (await vm.pod()).status ?? {};
  const running = [...containerStatuses, ...initContainerStatuses].filter(({ state }) => state?.running);
  return running.map(({ image }) => image?.replace(/.*devstack/, 'devstack')).sort();
}

const waitForImages = (vm: GuestVm, ...images: string[]) =>
  eventually(`${vm.name} runs ${images}`, () => runningImages(vm), {
    until: (running) => running.join() === images.join(),
  });

describeWith(VM_PREREQUISITES, 'an upgrade on a real node', () => {
  test.each(releasesWith('computeNode'))('a VM of $version keeps running, and keeps its data', async (release) => {
    const checkout = await checkOut(release);
    const prepare = (stack: Devstack) => prepareRelease(checkout, stack);
    await withRelease(checkout, { realNodes: 1, components: ['temporal'], prepare }, async (installation) => {
      const { stack, temporal, holdfast } = installation;
      await waitForNodeAgent(stack);
      const stopped = await bootWithData(installation, 'stopped');
      await stop(installation, stopped);
      const running = await bootWithData(installation, 'running');
      const claim = await bootWithData(installation, 'claim', {
        root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 },
      });
      const deleted = await GuestVm.create(stack, 'deleted', { powerState: 'Stopped' });
      await deleted.waitForPhase('Stopped');
      await deleted.delete();
      await waitForStatus(temporal, idOf('deleted'), 'COMPLETED');
      await waitForImages(running, RELEASED_IMAGES.agent, RELEASED_IMAGES.runtime);
      await exportHistories(release, stack, {
        'compute-node-open-running': idOf('running'),
        'compute-node-open-stopped': idOf('stopped'),
        'compute-node-deleted': idOf('deleted'),
      });
      const runIds = await runIdsOf(temporal, [idOf('running'), idOf('stopped')]);
      const before = { bootId: await running.bootId(), qemu: await running.qemu() };

      await installation.upgrade(vmInstallFlags(VM_IMAGES));

      await waitForImages(running, VM_IMAGES.agent, RELEASED_IMAGES.runtime);
      await waitForAgent(installation, running, 200);
      expect({ bootId: await running.waitForBoot(), qemu: await running.qemu() }).toEqual(before);
      expect(await running.status()).toMatchObject({ bootCount: 1 });
      expect(await stopped.status()).toMatchObject({ phase: 'Stopped', bootCount: 1 });

      // This VM's disk grows under the release's qemu.
      await expectResize(installation, claim, 2);
      await (await expectReuse(installation, claim, 'claim-next')).delete();

      const shutdown = await expectDataToSurvive(running, async () => {
        await stop(installation, running);
        await holdfast('vm', 'start', 'running');
      });
      expect(shutdown).toEqual({ wasClean: true });
      await holdfast('vm', 'start', 'stopped');
      await stopped.waitForBoot();
      for (const vm of [running, stopped]) {
        expect(await vm.run('cat /data/name')).toBe(vm.name);
        await waitForImages(vm, VM_IMAGES.agent, VM_IMAGES.runtime);
      }
      expect(await runIdsOf(temporal, [idOf('running'), idOf('stopped')])).toEqual(runIds);

      await expectResize(installation, running, 2);
      await expectRestore(installation, running);
      await running.delete();
      await expectReuse(installation, stopped, 'stopped-next');
      expectNoForbiddenWrites(stack);
    });
  });
});

describeWith(VM_PREREQUISITES, 'an upgrade on two real nodes', () => {
  test.each(releasesWith('computeNode'))('a VM of $version moves with a reboot, and then live', async (release) => {
    const checkout = await checkOut(release);
    const prepare = (stack: Devstack) => prepareRelease(checkout, stack);
    await withRelease(checkout, { realNodes: 2, components: ['temporal'], prepare }, async (installation) => {
      const { stack, temporal } = installation;
      await waitForNodeAgent(stack, 2);
      const vm = await bootVm(installation, 'db');
      await installation.upgrade(vmInstallFlags(VM_IMAGES));
      await installation.kubectl('rollout', 'status', 'daemonset', `--namespace=${SYSTEM_NAMESPACE}`, '--timeout=10m');
      await waitForImages(vm, VM_IMAGES.agent, RELEASED_IMAGES.runtime);
      await waitForAgent(installation, vm, 200);

      const first = await Move.prepare(installation, vm);
      await vm.patchSpec({ network: { mode: 'Nat' } });
      await vm.migrate(temporal, { restart: true });
      await first.expectOutcome(MOVES_AND_BOOTS);
      await waitForImages(vm, VM_IMAGES.agent, VM_IMAGES.runtime);

      const second = await Move.prepare(installation, vm);
      await vm.migrate(temporal);
      await second.expectOutcome(MOVES);
      expectNoForbiddenWrites(stack);
    });
  });
});
