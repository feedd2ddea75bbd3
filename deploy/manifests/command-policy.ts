/** The admission policy that authorizes Commands. */
import { COMMAND_POLICY } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { COMMAND_TARGETS, commands, namespaces } from '../../kubernetes/resource-types.ts';
import { policyObjects } from './objects.ts';

/** A CEL expression for the API group or the resource of the Command's target. */
function lookUp(field: 'group' | 'plural'): string {
  const byKind = Object.entries({ ...COMMAND_TARGETS, Namespace: namespaces }).map(([kind, type]) => [
    kind,
    type[field],
  ]);
  return `${JSON.stringify(Object.fromEntries(byKind))}[object.spec.target.kind]`;
}

/** `verb` is a CEL expression. */
const hasVerb = (verb: string): string =>
  `authorizer.group(variables.group).resource(variables.resource).namespace(request.namespace).name(object.spec.target.name).check(${verb}).allowed()`;

const lacksVerb = (verb: string): string =>
  `request.userInfo.username + " lacks the RBAC verb " + ${verb} + " on " + variables.resource + "/" + object.spec.target.name`;

const VALIDATIONS = [
  {
    expression: 'object.spec.user == request.userInfo.username',
    messageExpression: '"spec.user must be the name of the sender, " + request.userInfo.username',
    reason: 'Forbidden',
  },
  {
    expression: 'object.spec.target.kind != "Namespace" || object.spec.target.name == request.namespace',
    message: "spec.target.name must be the Command's own namespace.",
    reason: 'Invalid',
  },
  { expression: hasVerb('object.spec.verb'), messageExpression: lacksVerb('object.spec.verb'), reason: 'Forbidden' },
  // A move with a reboot must not give `restart` to a user who has only `migrate`.
  {
    expression: `!has(object.spec.restart) || !object.spec.restart || ${hasVerb('"restart"')}`,
    messageExpression: lacksVerb('"restart"'),
    reason: 'Forbidden',
  },
  // Whoever may only restart must not ship a version, or hold up a Release.
  {
    expression: `!object.spec.?override.orValue(false) || ${hasVerb('"patch"')}`,
    messageExpression: lacksVerb('"patch"'),
    reason: 'Forbidden',
  },
  // Nor cut players off.
  {
    expression: `!has(object.spec.pod) || !object.spec.?force.orValue(false) || authorizer.group("").resource("pods").namespace(request.namespace).name(object.spec.pod).check("delete").allowed()`,
    messageExpression:
      'request.userInfo.username + " lacks the RBAC verb delete on pods/" + object.spec.pod + ", which spec.force needs"',
    reason: 'Forbidden',
  },
  {
    expression: 'has(object.metadata.generateName) || has(object.spec.notAfter)',
    message:
      'spec.notAfter is required without metadata.generateName, so that the Command cannot act again if it is re-created.',
    reason: 'Invalid',
  },
];

/** Only creation is checked, because the CRD makes the spec immutable. */
export function commandPolicyObjects(): KubernetesObject[] {
  const { group, version, plural } = commands;
  return policyObjects(COMMAND_POLICY, {
    matchConstraints: {
      resourceRules: [{ apiGroups: [group], apiVersions: [version], resources: [plural], operations: ['CREATE'] }],
    },
    variables: [
      { name: 'group', expression: lookUp('group') },
      { name: 'resource', expression: lookUp('plural') },
    ],
    validations: VALIDATIONS,
  });
}
