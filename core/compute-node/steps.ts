/** Chooses the next step in a VM's life. Without a current observation of its cluster there is none. */

import { isTerminal, isTerminating } from '../pods/predicates.ts';
import { ABANDON_ANNOTATION, FINALIZER } from './names.ts';
import {
  type Instance,
  isCopy,
  isPlaced,
  isPoweredOff,
  type Observation,
  type PlacedVm,
  type Vm,
} from './observation.ts';
import { imagePatch, metadataPatch } from './pod-updates.ts';

/** Each step is an activity type, so the names must not change. */
export const STEPS = [
  'addVmFinalizer',
  'placeVm',
  'createVmPod',
  'updateVmPod',
  'upgradeVmPod',
  'deleteVmPod',
  'releaseVm',
  'removeVmFinalizer',
] as const;
export type Step = (typeof STEPS)[number];

/** A pod that has ended is kept until this age, so that a kubelet that rejects every pod causes no hot loop. */
const MIN_POD_AGE_MS = 20_000;

export function nextStep(vm: Vm, observation: Observation, nowMs: number): Step | undefined {
  const hasFinalizer = vm.metadata.finalizers?.includes(FINALIZER) === true;
  if (!hasFinalizer) return isTerminating(vm) ? undefined : 'addVmFinalizer';
  if (isTerminating(vm) && (!isPlaced(vm) || isAbandoned(vm) || isCopy(vm))) return 'removeVmFinalizer';
  if (!isPlaced(vm)) return vm.status.power.state === 'Running' ? 'placeVm' : undefined;
  if (observation.kind !== 'instance' || isCopy(vm)) return undefined;
  const { pod } = observation;
  // Only the kubelet can confirm that qemu has exited, so a pod is never force deleted.
  if (pod !== undefined && isTerminating(pod)) return undefined;
  if (isTerminating(vm) || vm.status.placement.state === 'Releasing')
    return pod === undefined ? 'releaseVm' : 'deleteVmPod';
  if (pod !== undefined && isTerminal(pod))
    return nowMs - Date.parse(pod.metadata.creationTimestamp ?? '') < MIN_POD_AGE_MS ? undefined : 'deleteVmPod';
  return nextPodStep(vm, observation);
}

function nextPodStep(vm: PlacedVm, instance: Instance): Step | undefined {
  const { pod, node, runtime } = instance;
  if (pod === undefined) {
    if (isMoving(vm)) return 'placeVm';
    return node === 'Ready' && runtime !== undefined && !awaitsRecovery(vm) ? 'createVmPod' : undefined;
  }
  if (pod.spec.nodeName === undefined) return isMoving(vm) ? 'deleteVmPod' : undefined;
  if (pod.spec.nodeName !== vm.status.placement.node) return 'deleteVmPod';
  // A Pending pod has no qemu container, for example because its volume cannot be attached on this node.
  if (isMoving(vm) && (isPoweredOff(instance) || pod.status?.phase === 'Pending')) return 'deleteVmPod';
  // A request must not wait in the pod for a node that returns after the request has expired.
  if (node !== 'Ready') return undefined;
  const update = metadataPatch(vm, instance) && 'updateVmPod';
  const upgrade = imagePatch(instance) && 'upgradeVmPod';
  // An upgrade comes before a start, unless it keeps failing and would block the start.
  return vm.status.stepError === undefined ? (upgrade ?? update) : (update ?? upgrade);
}

const isAbandoned = ({ metadata }: Vm): boolean => metadata.annotations?.[ABANDON_ANNOTATION] === 'true';

export const wantsOtherNode = ({ spec, status: { placement } }: PlacedVm): boolean =>
  (spec.placement?.nodeName ?? placement.node) !== placement.node;

const isMoving = (vm: PlacedVm): boolean => wantsOtherNode(vm) && vm.spec.root.storage === 'PersistentVolumeClaim';

/** With recovery policy Manual, a lost pod is replaced only for a request that it never saw. */
export const awaitsRecovery = ({ spec, status: { bootCount, power } }: Vm): boolean =>
  spec.recoveryPolicy === 'Manual' && bootCount > 0 && power.observedSequence === power.sequence;
