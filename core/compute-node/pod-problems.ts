/** Finds the container that keeps a VM's pod from running. */

import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { findStartProblem, imageOf } from '../pods/container-problems.ts';
import { CDROM_CONTAINER } from './names.ts';
import { ownVmPod } from './pod/own-pod.ts';

export const findContainerProblem = (pod: Pod, containerDisk?: string): Cause | undefined =>
  findStartProblem(ownVmPod(pod), (container) => {
    if (container === CDROM_CONTAINER) return 'spec.cdrom.containerDisk: ';
    return imageOf(pod, container) === containerDisk ? 'spec.image.containerDisk: ' : '';
  });
