/** The admission policy that lets `spec.players` use only Secrets that its author may read. */
import { API_GROUP, API_VERSION_NAME, HOLDFAST_GROUP, MAX_PLAYER_HEADERS, PLAYER_GUARD } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { secretValidation } from './author-policy.ts';
import { policyObjects } from './objects.ts';
import { WORKLOADS } from './rbac.ts';

const PLAYERS_POLICY = 'holdfast-players-secrets';

const SECRET_FIELDS = [
  'spec.players.passwordSecretRef.name',
  'spec.players.tls.caSecret.name',
  ...Array.from(
    { length: MAX_PLAYER_HEADERS },
    (_, index) => `spec.players.headers[${index}].valueFrom.secretKeyRef.name`,
  ),
];

/** The same path with CEL's optional selection, which gives no value where a part is missing. */
const optional = (path: string): string => path.replaceAll('.', '.?').replaceAll('[', '[?');

export const playersPolicyObjects = (): KubernetesObject[] =>
  policyObjects(PLAYERS_POLICY, {
    matchConstraints: {
      resourceRules: [
        {
          apiGroups: [API_GROUP],
          apiVersions: [API_VERSION_NAME],
          resources: WORKLOADS,
          operations: ['CREATE', 'UPDATE'],
        },
        {
          apiGroups: [HOLDFAST_GROUP],
          apiVersions: [API_VERSION_NAME],
          resources: [PLAYER_GUARD.plural],
          operations: ['CREATE', 'UPDATE'],
        },
      ],
    },
    // A pipeline that only sets images or replicas need not read Secrets.
    matchConditions: [
      {
        name: 'players-change',
        // A guard's selector decides which pods get the Secret.
        expression:
          'object.?spec.?players.hasValue() && (oldObject == null || object.?spec.?players != oldObject.?spec.?players || ' +
          'object.?spec.?selector != oldObject.?spec.?selector)',
      },
    ],
    validations: SECRET_FIELDS.map((field) => secretValidation(field, `!object${optional(`.${field}`)}.hasValue()`)),
  });
