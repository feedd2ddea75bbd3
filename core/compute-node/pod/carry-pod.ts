/** The pod that copies data disks from a VM's earlier root storage to its current one. See restore/carry.ts. */

import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { LimitRange } from '../../../crds/limit-range.ts';
import { fitToLimitRanges, type Needs } from '../../pods/added-containers.ts';
import { CONTAINER_DEFAULTS, restrictedContext } from '../../pods/container-defaults.ts';
import { perContainer } from '../../pods/limit-ranges.ts';
import { withMeshOptOut } from '../../pods/mesh.ts';
import { AGENT_ACCOUNT } from '../../restic/names.ts';
import { shortHash } from '../../util/hash.ts';
import { rootDiskOf } from '../disks/disk.ts';
import { TASK_CONTAINERS } from '../names.ts';
import type { StoredVm } from '../observation.ts';
import type { NodeRuntime } from '../protocol.ts';
import { carryPodName } from '../restore/carry.ts';
import { EARLIER_STATE_DIRECTORY } from './layout.ts';
import { userContext } from './vm-pod.ts';
import { MOUNTS, stateVolume } from './volumes.ts';

const EARLIER_MOUNT = { name: 'earlier-state', mountPath: EARLIER_STATE_DIRECTORY, readOnly: true };
/** With zero requests, the pod fits on a full node. */
const NEEDS: Needs = {
  cpu: { request: 0, limit: 1000, guaranteed: 100 },
  memory: { request: 0, limit: 256, guaranteed: 128, least: 96 },
};

export const carryPodRef = (owner: Pod): { namespace?: string; name: string } => ({
  namespace: owner.metadata.namespace,
  name: carryPodName(owner),
});

interface CarryPodInput {
  vm: StoredVm;
  earlier: EarlierDisks;
  /** The VM's pod, which has prepared the new storage on its node. The garbage collector deletes this one with it. */
  owner: Pod;
  runtime: NodeRuntime;
  limitRanges: readonly LimitRange[];
}

export function renderCarryPod({ vm, earlier, owner, runtime, limitRanges }: CarryPodInput): Pod {
  const { name, uid = '' } = owner.metadata;
  const id = shortHash(`${earlier.placement.instanceId} ${earlier.replacedAt}`);
  return {
    metadata: withMeshOptOut({
      ...carryPodRef(owner),
      ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid }],
    }),
    spec: {
      nodeName: vm.status.placement.node,
      tolerations: owner.spec.tolerations,
      restartPolicy: 'OnFailure',
      terminationGracePeriodSeconds: 1,
      serviceAccountName: AGENT_ACCOUNT,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      imagePullSecrets: runtime.imagePullSecrets.map((secret) => ({ name: secret })),
      securityContext: userContext(undefined),
      containers: [
        {
          ...CONTAINER_DEFAULTS,
          name: TASK_CONTAINERS.carry,
          image: runtime.agentImage,
          args: ['carry', id, ...(earlier.filesToCarry ?? [])],
          resources: fitToLimitRanges(NEEDS, { limitRanges: perContainer(limitRanges, 1) }),
          securityContext: restrictedContext(),
          volumeMounts: [MOUNTS.state, EARLIER_MOUNT],
        },
      ],
      volumes: [
        stateVolume(MOUNTS.state.name, rootDiskOf(vm, vm.status.placement)),
        stateVolume(EARLIER_MOUNT.name, rootDiskOf(vm, earlier.placement)),
      ],
    },
  };
}
