/** The pod that removes a guest's data from a discarded claim. It runs in the claim's namespace, without privileges. */

import type { PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import type { LimitRange } from '../../../crds/limit-range.ts';
import { fitToLimitRanges, type Needs } from '../../pods/added-containers.ts';
import { CONTAINER_DEFAULTS, restrictedContext } from '../../pods/container-defaults.ts';
import { perContainer } from '../../pods/limit-ranges.ts';
import { withMeshOptOut } from '../../pods/mesh.ts';
import { AGENT_ACCOUNT } from '../../restic/names.ts';
import { STAGED_FILES } from '../../restic/stage.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { DISCARDED_LABEL } from '../disks/discarded-claim.ts';
import { TASK_CONTAINERS } from '../names.ts';
import type { CleanupImage } from './cleanup-pod.ts';
import { userContext } from './vm-pod.ts';

const MOUNT = { name: 'claim', mountPath: '/claim' };
const NEEDS: Needs = {
  cpu: { request: 100, limit: 100, guaranteed: 100 },
  memory: { request: 64, limit: 64, guaranteed: 64, least: 16 },
};
const MAX_PREFERRED_NODES = 50;
const CLOCK_SKEW_MS = 60_000;
/** The first matches the complete or partial disk of a backup in a claim. */
const GLOBS = ['root.*', ...STAGED_FILES.Backup, ...STAGED_FILES.Restore];

/** A file from before the time $1 came with a reused volume, and could be someone's backup. It stays, and the pod fails. */
const SCRIPT = `cd "$2" || exit 1
code=0
for file in ${GLOBS.join(' ')}; do
  [ -e "$file" ] || continue
  [ "$(stat -c %Y "$file")" -ge "$1" ] && rm -rf "$file" || code=1
done
sync . && exit $code`;

export const claimErasePodRef = ({ metadata }: PersistentVolumeClaim): { namespace?: string; name: string } => ({
  namespace: metadata.namespace,
  name: `claim-erase-${metadata.uid}`,
});

export function renderClaimErasePod(
  claim: PersistentVolumeClaim,
  image: CleanupImage,
  limitRanges: readonly LimitRange[],
  healthyNodes: readonly string[],
): Pod {
  const { name, uid = '', creationTimestamp } = claim.metadata;
  const sinceSeconds = Math.floor((parseTimestampMs(creationTimestamp) - CLOCK_SKEW_MS) / 1000);
  const preferences = healthyNodes.slice(0, MAX_PREFERRED_NODES).map((node) => ({
    weight: 100,
    preference: { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] },
  }));
  return {
    metadata: withMeshOptOut({
      ...claimErasePodRef(claim),
      labels: { [DISCARDED_LABEL]: uid },
      ownerReferences: [{ apiVersion: 'v1', kind: 'PersistentVolumeClaim', name, uid }],
    }),
    spec: {
      nodeSelector: { 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': 'amd64' },
      // A local volume can be on a node with any taint. With a network volume, the preference avoids such nodes.
      tolerations: [{ operator: 'Exists' }],
      affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: preferences } },
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 1,
      // The account of the VM, which can have its pull secrets, or the permission to use its user ID. The pod gets no token.
      serviceAccountName: AGENT_ACCOUNT,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      imagePullSecrets: image.imagePullSecrets.map((secret) => ({ name: secret })),
      securityContext: userContext(undefined),
      containers: [
        {
          ...CONTAINER_DEFAULTS,
          name: TASK_CONTAINERS.erase,
          image: image.vmImage,
          command: ['sh', '-c', SCRIPT, 'sh', String(sinceSeconds), MOUNT.mountPath],
          resources: fitToLimitRanges(NEEDS, { limitRanges: perContainer(limitRanges, 1) }),
          securityContext: restrictedContext(),
          volumeMounts: [MOUNT],
        },
      ],
      volumes: [{ name: MOUNT.name, persistentVolumeClaim: { claimName: name } }],
    },
  };
}
