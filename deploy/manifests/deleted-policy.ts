/** The admission policies for what Holdfast's finalizer alone cannot keep. */
import { ALLOW_REMOVAL_ANNOTATION } from '../../core/pods/stop-commands.ts';
import { HELD_LABEL, SERVERS_FINALIZER } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { FINALIZED_TYPES } from '../../kubernetes/resource-types.ts';
import { OUTSIDE_SYSTEM, policyObjects } from './objects.ts';

export const deletedPolicyObjects = (): KubernetesObject[] => [...reinstallPolicy(), ...servicePolicy()];

/** See `planHeldLabel` in core/deletion/services.ts. */
const servicePolicy = (): KubernetesObject[] =>
  policyObjects('holdfast-service-in-use', {
    matchConstraints: {
      namespaceSelector: OUTSIDE_SYSTEM,
      objectSelector: { matchLabels: { [HELD_LABEL]: 'true' } },
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['services'], operations: ['DELETE'] }],
    },
    validations: [
      {
        expression: [
          'oldObject.spec.type != "LoadBalancer" && request.options.?propagationPolicy.orValue("") != "Foreground"',
          `!("${SERVERS_FINALIZER}" in oldObject.metadata.?finalizers.orValue([]))`,
          'has(oldObject.metadata.deletionTimestamp) || has(namespaceObject.metadata.deletionTimestamp)',
          `oldObject.metadata.?annotations[?"${ALLOW_REMOVAL_ANNOTATION}"].orValue("") == "true"`,
        ].join(' || '),
        message: `Players use this Service, and this deletion would disconnect them. Repeat it once they have left, or set the annotation ${ALLOW_REMOVAL_ANNOTATION}=true.`,
        reason: 'Forbidden',
      },
    ],
  });

/** Helm adopts an object that is being deleted and reports success. The release would then lose it when its last server stops. */
const reinstallPolicy = (): KubernetesObject[] =>
  policyObjects('holdfast-still-being-deleted', {
    matchConstraints: {
      namespaceSelector: OUTSIDE_SYSTEM,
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
