/** Carries out the steps that core/compute-node/steps.ts chooses. */
import pLimit from 'p-limit';
import { DISK_ROOT, FINALIZER, instanceName } from '../../core/compute-node/names.ts';
import { type Instance, isPlaced, ownerOf, type PlacedVm, type Vm } from '../../core/compute-node/observation.ts';
import type { Step } from '../../core/compute-node/steps.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { computeNodes } from '../../kubernetes/resource-types.ts';
import { checkInputs, readUserData } from './inputs.ts';
import type { VmPorts } from './ports.ts';
import type { VmProvider } from './provider.ts';
import { reserve } from './reserve.ts';
import { recordEvent, writeStatus } from './status.ts';
import { assertCurrent, type Snapshot } from './sync.ts';

export type StepHandler = (snapshot: Snapshot) => Promise<void>;

export function createStepHandlers(ports: VmPorts): Record<Step, StepHandler> {
  // Placements of one process would all propose the same node, so they take turns.
  const oneAtATime = pLimit(1);
  const withProvider =
    (run: (provider: VmProvider, vm: PlacedVm, instance: Instance) => Promise<void>): StepHandler =>
    async (snapshot) => {
      const { vm, provider, observation } = snapshot;
      await assertCurrent(ports, snapshot);
      if (provider !== undefined && isPlaced(vm) && observation.kind === 'instance')
        await run(provider, vm, observation);
    };
  return {
    addVmFinalizer: ({ vm }) => setFinalizers(ports, vm, [...(vm.metadata.finalizers ?? []), FINALIZER]),
    async placeVm({ vm }) {
      if (!isPlaced(vm)) await checkInputs(ports, vm);
      await oneAtATime(() => reserve(ports, vm));
    },
    createVmPod: withProvider((provider, vm, instance) => provider.create(vm, instance, () => readUserData(ports, vm))),
    updateVmPod: withProvider((provider, vm, instance) => provider.update(vm, instance)),
    upgradeVmPod: withProvider((provider, _vm, instance) => provider.upgrade(instance)),
    deleteVmPod: withProvider((provider, vm, instance) => provider.deletePod(vm, instance)),
    releaseVm: withProvider((provider, vm, instance) => release(ports, provider, vm, instance)),
    async removeVmFinalizer({ vm }) {
      await setFinalizers(
        ports,
        vm,
        (vm.metadata.finalizers ?? []).filter((name) => name !== FINALIZER),
      );
      if (isPlaced(vm)) reportKeptDisk(ports, vm, 'Abandoned');
    },
  };
}

async function setFinalizers({ client }: VmPorts, { metadata }: Vm, finalizers: string[]): Promise<void> {
  await client.patch(computeNodes, metadata, mergePatch(metadata, { metadata: { finalizers } }));
}

/** Deletes what belongs to the placement, and only then frees the reserved resources. */
async function release(ports: VmPorts, provider: VmProvider, vm: PlacedVm, instance: Instance): Promise<void> {
  const { placement, ...status } = vm.status;
  const keepDisk = vm.spec.deletionPolicy === 'Retain' && placement.state === 'Bound';
  await provider.destroy(vm, instance, { keepDisk });
  await writeStatus(ports, vm, status);
  if (keepDisk) reportKeptDisk(ports, vm, 'DiskRetained');
}

/** Also logs the location, because events expire and a terminating namespace refuses them. */
function reportKeptDisk(ports: VmPorts, vm: PlacedVm, reason: 'DiskRetained' | 'Abandoned'): void {
  const disk = describeDisk(vm);
  ports.log.info({ computeNode: ownerOf(vm), reason, disk }, 'kept the disk of a deleted VM');
  recordEvent(ports, vm, reason === 'Abandoned' ? 'Warning' : 'Normal', { reason, message: `Kept ${disk}` });
}

function describeDisk({ metadata, spec, status }: PlacedVm): string {
  const { cluster, node, instanceId } = status.placement;
  return spec.root.storage === 'NodeLocal'
    ? `the disk in ${DISK_ROOT}/${instanceId} on node ${node} of cluster ${cluster}`
    : `PersistentVolumeClaim ${instanceName(metadata.name, instanceId)} in cluster ${cluster}`;
}
