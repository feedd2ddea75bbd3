/** Installs the chart with VMs enabled, so that the controller runs in the cluster. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { publishImage } from '../../../devstack/images/build.ts';
import { holdfastImage } from '../../../devstack/images/holdfast.ts';
import { temporalImage } from '../../../devstack/images/temporal.ts';
import { type Devstack, startDevstack } from '../../../devstack/stack.ts';
import { GuestVm } from '../../../devstack/vm/guest-vm.ts';
import { publishVmImages, VM_IMAGES } from '../../../devstack/vm/images.ts';
import { VM_PREREQUISITES } from '../../../devstack/vm/operator.ts';
import { commandsFor } from '../../support/commands.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { expectDataToSurvive, expectNoForbiddenWrites } from './fixture.ts';

const RELEASE = ['holdfast', '--namespace=holdfast-system', '--wait', '--timeout=10m'];

function imageValues(reference: string) {
  const [repository, tag] = reference.split(':');
  return { repository, tag };
}

describeWith(VM_PREREQUISITES, 'the chart with vm.enabled', () => {
  let stack: Devstack;
  let vm: GuestVm;

  beforeAll(async () => {
    stack = await startDevstack({ realNodes: 1, components: [] });
    await Promise.all([
      publishImage(holdfastImage, `${stack.env.DEVSTACK_REGISTRY}/devstack/holdfast:1`),
      publishImage(temporalImage, `${stack.env.DEVSTACK_REGISTRY}/devstack/temporal:1`),
      publishVmImages(stack),
    ]);
  });
  afterAll(() => stack?.stop());

  test('boots and restarts a VM, with no forbidden write', async () => {
    const images = { agentImage: imageValues(VM_IMAGES.agent), runtimeImage: imageValues(VM_IMAGES.runtime) };
    await commandsFor(stack.env).helm(['install', ...RELEASE, 'deploy/chart', '--create-namespace'], {
      image: imageValues('devstack/holdfast:1'),
      trialTemporal: { image: imageValues('devstack/temporal:1') },
      vm: { enabled: true, accelerator: 'tcg', ...images },
    });
    vm = await GuestVm.create(stack, 'db');
    expect(await expectDataToSurvive(vm, () => vm.patchSpec({ restart: { id: 'first' } }))).toEqual({ wasClean: true });
    expectNoForbiddenWrites(stack);
  });

  test('helm uninstall leaves the guest running', async () => {
    const bootId = await vm.bootId();
    await commandsFor(stack.env).helm(['uninstall', ...RELEASE]);
    expect(await vm.bootId()).toBe(bootId);
  });
});
