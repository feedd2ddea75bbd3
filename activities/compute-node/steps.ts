/** Carries out the steps that core/compute-node/steps.ts chooses. */
import pLimit from 'p-limit';
import { DISK_ROOT, FINALIZER, instanceName } from '../../core/compute-node/names.ts';
import { type Instance, isDeleting, isPlaced, type PlacedVm, type Vm } from '../../core/compute-node/observation.ts';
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

const MAX_FAILED_NODES = 16;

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
      if (isPlaced(vm))
        recordEvent(ports, vm, 'Warning', {
          reason: 'Abandoned',
          message: `The pod and ${describeDisk(vm)} are left behind`,
        });
    },
  };
}

async function setFinalizers({ client }: VmPorts, { metadata }: Vm, finalizers: string[]): Promise<void> {
  await client.patch(computeNodes, metadata, mergePatch(metadata, { metadata: { finalizers } }));
}

/** Deletes what belongs to the placement, and only then frees the reserved resources. */
async function release(ports: VmPorts, provider: VmProvider, vm: PlacedVm, instance: Instance): Promise<void> {
  const { placement, failedNodes = [], ...status } = vm.status;
  const keepDisk = vm.spec.deletionPolicy === 'Retain' && placement.state === 'Bound';
  await provider.destroy(vm, instance, { keepDisk });
  const failed = [...new Set([`${placement.cluster}/${placement.node}`, ...failedNodes])].slice(0, MAX_FAILED_NODES);
  await writeStatus(ports, vm, isDeleting(vm) ? status : { ...status, failedNodes: failed });
  if (keepDisk) recordEvent(ports, vm, 'Normal', { reason: 'DiskRetained', message: `Kept ${describeDisk(vm)}` });
}

function describeDisk({ metadata, spec, status }: PlacedVm): string {
  const { cluster, node, instanceId } = status.placement;
  return spec.root.storage === 'NodeLocal'
    ? `the disk in ${DISK_ROOT}/${instanceId} on node ${node} of cluster ${cluster}`
    : `PersistentVolumeClaim ${instanceName(metadata.name, instanceId)} in cluster ${cluster}`;
}
