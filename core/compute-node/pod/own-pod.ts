/** Leaves injected containers out of a pod of a VM, a backup, restic, a cleanup, an erasure or a node agent. */
import type { Pod } from '../../../crds/kubernetes.ts';
import { withoutInjected } from '../../pods/without-injected.ts';
import {
  AGENT_CONTAINER,
  CDROM_CONTAINER,
  DISK_CONTAINER,
  INSTANCE_LABEL,
  instanceName,
  NAME_LABEL,
  PREPARE_CONTAINER,
  TASK_CONTAINERS,
  VM_CONTAINER,
} from '../names.ts';

const SETUP_CONTAINERS = [PREPARE_CONTAINER, DISK_CONTAINER, CDROM_CONTAINER];

export const isVmPod = ({ metadata: { name, labels = {} } }: Pod): boolean =>
  name === instanceName(labels[NAME_LABEL] ?? '', labels[INSTANCE_LABEL] ?? '');

/** For a pod with an agent, which runs until it is deleted. */
export const ownVmPod = (pod: Pod): Pod => withoutInjected(pod, [...SETUP_CONTAINERS, AGENT_CONTAINER, VM_CONTAINER]);

/** For a pod that ends after one task. */
export const ownTaskPod = (pod: Pod): Pod => withoutInjected(pod, Object.values(TASK_CONTAINERS));
