/** Helm adopts an object that is being deleted and reports success. The release would then lose it when its last server stops. */
import { SERVERS_FINALIZER } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { FINALIZED_TYPES } from '../../kubernetes/resource-types.ts';
import { policyObjects } from './objects.ts';

export const deletedPolicyObjects = (): KubernetesObject[] =>
  policyObjects('holdfast-still-being-deleted', {
    matchConstraints: {
      resourceRules: FINALIZED_TYPES.map(({ group, version, plural }) => ({
        apiGroups: [group],
        apiVersions: [version],
        resources: [plural],
        operations: ['UPDATE'],
      })),
    },
    // kubectl warns, and Argo CD and Flux's Kustomizations create the object again.
    matchConditions: [{ name: 'by-helm', expression: 'request.options.?fieldManager.orValue("").startsWith("helm")' }],
    validations: [
      {
        expression: `!has(oldObject.metadata.deletionTimestamp) || !("${SERVERS_FINALIZER}" in oldObject.metadata.?finalizers.orValue([]))`,
        message: 'It is still being deleted, and waits for its players. Run helm again once it is gone.',
      },
    ],
  });
