/** Limits the controller's patches of PersistentVolumes to those of core/compute-node/disks/retained-volume.ts. */
import {
  RECLAIM_POLICY_ANNOTATION,
  SYSTEM_NAMESPACE,
  VOLUME_RECORD_ANNOTATION,
} from '../../core/compute-node/names.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { differOnlyIn, keeps } from './controller-policy.ts';
import { policyObjects } from './objects.ts';

const IS_HOLDFAST = 'request.userInfo.username.matches("^system:serviceaccount:[^:]+:holdfast(-member)?$")';

const annotation = (object: string, key: string): string => `${object}.metadata.?annotations[?"${key}"]`;
const OWN_POLICY = `${annotation('oldObject', RECLAIM_POLICY_ANNOTATION)}.orValue(oldObject.spec.persistentVolumeReclaimPolicy)`;
const RECORD = `${annotation('oldObject', VOLUME_RECORD_ANNOTATION)}.orValue("")`;

const IS_OF_VM = 'oldObject.spec.?claimRef.?name.orValue("").startsWith("vm-")';
const KEEPS_THE_REST = [
  keeps('metadata.?labels', 'metadata.?finalizers', 'metadata.?ownerReferences', 'spec.?claimRef.?name'),
  differOnlyIn('metadata.?annotations', `key in ["${VOLUME_RECORD_ANNOTATION}", "${RECLAIM_POLICY_ANNOTATION}"]`),
  differOnlyIn('spec', 'key in ["persistentVolumeReclaimPolicy", "claimRef"]'),
].join(' && ');
/** So Holdfast cannot have a volume deleted that would have been retained. */
const KEEPS_OWN_POLICY = `object.spec.persistentVolumeReclaimPolicy in ["Retain", string(${OWN_POLICY})] && ${annotation('object', RECLAIM_POLICY_ANNOTATION)}.orValue(${OWN_POLICY}) == ${OWN_POLICY}`;
const REBINDS_ONLY_UNUSED = `${keeps('spec.?claimRef')} || ${RECORD} != "" && oldObject.status.phase != "Bound" && (object.spec.claimRef.namespace == "${SYSTEM_NAMESPACE}" || ${RECORD}.contains('"namespace":"' + object.spec.claimRef.namespace + '"'))`;

export const vmVolumePolicyObjects = (): KubernetesObject[] =>
  policyObjects('holdfast-vm-volumes', {
    matchConstraints: {
      resourceRules: [
        { apiGroups: [''], apiVersions: ['*'], resources: ['persistentvolumes'], operations: ['UPDATE'] },
      ],
    },
    matchConditions: [{ name: 'by-holdfast', expression: IS_HOLDFAST }],
    validations: [IS_OF_VM, KEEPS_THE_REST, KEEPS_OWN_POLICY, REBINDS_ONLY_UNUSED].map((expression) => ({
      // Without its schema, the spec can be compared as a map.
      expression: expression.replaceAll(/\b(object|oldObject)\b/g, 'dyn($1)'),
      message: "Holdfast may only retain the volume of a VM's disk, and claim it again once it is released.",
      reason: 'Forbidden',
    })),
  });
