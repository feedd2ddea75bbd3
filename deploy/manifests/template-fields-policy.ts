/**
 * The admission policy that warns of unknown fields in pod and claim templates. The CRDs preserve such fields, so
 * kubectl's own check does not see them. The API server evaluates it alone, and it never denies.
 */
import { KNOWN_KUBERNETES, TEMPLATE_FIELDS } from '../../core/revisions/generated/template-fields.ts';
import { API_GROUP, API_VERSION_NAME, TEMPLATE_FIELDS_POLICY } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { policyObjects } from './objects.ts';
import { WORKLOADS } from './rbac.ts';

/** The API server discards a message of more than 5 KiB. */
const MAX_PATHS_LENGTH = 1_000;

/** The type of the object in a field or in its list, or '' if the field holds none. */
function objectTypeOf(fieldType: string): string {
  const name = fieldType.replace('[]', '');
  return name in TEMPLATE_FIELDS ? name : '';
}

function depthOf(type: string): number {
  const nested = Object.values(TEMPLATE_FIELDS[type] ?? {}).map(objectTypeOf);
  return 1 + Math.max(0, ...nested.filter(Boolean).map(depthOf));
}

/** JSON is a CEL map too. */
const TYPES = JSON.stringify(TEMPLATE_FIELDS, (_key, value: unknown) =>
  typeof value === 'string' ? objectTypeOf(value) : value,
);

/**
 * Returns an expression for the paths of the unknown fields in `value`, each after a comma. CEL has no recursion, so this
 * unrolls one level for each of `depth`. `value`, `type` and `path` are expressions. Malformed parts are skipped.
 */
function listUnknown(value: string, type: string, path: string, depth: number): string {
  const [item, key] = [`item${depth}`, `key${depth}`];
  const isList = `type(${value}) == list`;
  const fieldPath = `${path} + (${isList} ? "[" + string(${value}.indexOf(${item})) + "]." : ".") + ${key}`;
  const fields = `fields${depth}`;
  const nestedType = `${fields}[${key}]`;
  const nested =
    depth === 1
      ? '""'
      : `${nestedType} == "" ? "" : ${listUnknown(`${item}[${key}]`, nestedType, fieldPath, depth - 1)}`;
  const inItem = `${item}.map(${key}, !(${key} in ${fields}) ? ", " + ${fieldPath} : ${nested}).join()`;
  const items = `(${isList} ? ${value} : [${value}])`;
  return `[variables.types[${type}]].map(${fields}, ${items}.map(${item}, type(${item}) == map ? ${inItem} : "").join())[0]`;
}

/** `dyn` hides the CRD's schema from the type check. */
const listUnknownIn = (field: string, type: string): string =>
  `has(dyn(object).spec.${field}) ? ${listUnknown(`dyn(object).spec.${field}`, `"${type}"`, `"spec.${field}"`, depthOf(type))} : ""`;

const PATHS = `size(variables.paths) > ${MAX_PATHS_LENGTH} ? variables.paths.substring(2, ${MAX_PATHS_LENGTH}) + "..." : variables.paths.substring(2)`;
const SUBJECT = `Unknown fields have no effect, unless they are newer than Kubernetes ${KNOWN_KUBERNETES}`;

export const templateFieldsPolicyObjects = (): KubernetesObject[] =>
  policyObjects(
    TEMPLATE_FIELDS_POLICY,
    {
      failurePolicy: 'Ignore',
      matchConstraints: {
        resourceRules: [
          {
            apiGroups: [API_GROUP],
            apiVersions: [API_VERSION_NAME],
            resources: WORKLOADS,
            operations: ['CREATE', 'UPDATE'],
          },
        ],
      },
      matchConditions: [{ name: 'spec-change', expression: 'oldObject == null || object.spec != oldObject.spec' }],
      variables: [
        { name: 'types', expression: TYPES },
        { name: 'inPod', expression: listUnknownIn('template', 'PodTemplateSpec') },
        { name: 'inClaims', expression: listUnknownIn('volumeClaimTemplates', 'PersistentVolumeClaim') },
        { name: 'paths', expression: 'variables.inPod + variables.inClaims' },
      ],
      validations: [
        {
          expression: 'variables.paths == ""',
          messageExpression: `"${SUBJECT}: " + (${PATHS})`,
          message: 'A template has an unknown field, which holdfast get names.',
        },
      ],
    },
    'Warn',
  );
