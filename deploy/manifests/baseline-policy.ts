/**
 * The admission policies for a namespace with host ports or VMs: the Pod Security level `baseline` of Kubernetes 1.37,
 * plus those. Pod Security admission cannot exempt a single control or pod, so these take its place.
 */
import { PREPARE_CONTAINER, SYSTEM_NAMESPACE } from '../../core/compute-node/names.ts';
import {
  ALLOWED_HOST_PORTS_LABEL,
  BASELINE_CHECK_LABEL,
  BASELINE_POLICY,
  ENFORCE_LABEL,
  OPT_OUT_LABEL,
  VM_BASELINE_CHECK,
} from '../../core/pods/pod-security.ts';
import { AGENT_ACCOUNT } from '../../core/restic/names.ts';
import { API_GROUP, API_VERSION_NAME, FIELD_MANAGER } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { policyBinding, policyObjects } from './objects.ts';
import { RBAC_GROUP, WORKLOADS } from './rbac.ts';

const CAPABILITIES = [
  ...['AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL', 'MKNOD', 'NET_BIND_SERVICE'],
  ...['SETFCAP', 'SETGID', 'SETPCAP', 'SETUID', 'SYS_CHROOT'],
];
const SYSCTLS = [
  'kernel.shm_rmid_forced',
  ...[
    ...['ip_local_port_range', 'ip_local_reserved_ports', 'ip_unprivileged_port_start', 'ping_group_range'],
    ...['tcp_fin_timeout', 'tcp_keepalive_intvl', 'tcp_keepalive_probes', 'tcp_keepalive_time'],
    ...['tcp_notsent_lowat', 'tcp_rmem', 'tcp_slow_start_after_idle', 'tcp_syncookies', 'tcp_wmem'],
  ].map((name) => `net.ipv4.${name}`),
];
const SELINUX_TYPES = ['', 'container_t', 'container_init_t', 'container_kvm_t', 'container_engine_t'];
const APP_ARMOR_PREFIX = 'container.apparmor.security.beta.kubernetes.io/';
const HANDLERS =
  '[c.?startupProbe, c.?readinessProbe, c.?livenessProbe, c.?lifecycle.?postStart, c.?lifecycle.?preStop]';

const isIn = (value: string, allowed: string[]): string => `${value} in ${JSON.stringify(allowed)}`;

/** `dyn`, because an ephemeral container has a type of its own. */
const containersOf = (version: string): string =>
  `(dyn(${version}).spec.containers + dyn(${version}).spec.?initContainers.orValue([]) + dyn(${version}).spec.?ephemeralContainers.orValue([]))`;

const inContexts = (condition: string): string => `variables.securityContexts.all(s, ${condition})`;
const isConfined = (field: string): string =>
  inContexts(`!has(s.${field}) || ${isIn(`s.${field}.type`, ['RuntimeDefault', 'Localhost'])}`);

/** Each has what the pod may not do, and the condition that it does not. */
const CONTROLS: [string, string][] = [
  ...['hostNetwork', 'hostPID', 'hostIPC'].map((field): [string, string] => [
    `set ${field}`,
    `!object.spec.?${field}.orValue(false)`,
  ]),
  ['have a hostPath volume', 'object.spec.?volumes.orValue([]).all(volume, !has(volume.hostPath))'],
  ['set securityContext.privileged', inContexts('!s.?privileged.orValue(false)')],
  ['set securityContext.windowsOptions.hostProcess', inContexts('!s.?windowsOptions.?hostProcess.orValue(false)')],
  [
    `add other capabilities than ${CAPABILITIES.join(', ')}`,
    inContexts(`s.?capabilities.?add.orValue([]).all(name, ${isIn('name', CAPABILITIES)})`),
  ],
  [
    'change securityContext.procMount without hostUsers: false',
    `!object.spec.?hostUsers.orValue(true) || ${inContexts('s.?procMount.orValue("Default") == "Default"')}`,
  ],
  ['set an unsafe sysctl', inContexts(`s.?sysctls.orValue([]).all(sysctl, ${isIn('sysctl.name', SYSCTLS)})`)],
  [
    'set a user, a role or a custom type in securityContext.seLinuxOptions',
    inContexts(
      `s.?seLinuxOptions.?user.orValue("") == "" && s.?seLinuxOptions.?role.orValue("") == "" && ${isIn('s.?seLinuxOptions.?type.orValue("")', SELINUX_TYPES)}`,
    ),
  ],
  ['have an unconfined securityContext.seccompProfile', isConfined('seccompProfile')],
  ['have an unconfined securityContext.appArmorProfile', isConfined('appArmorProfile')],
  [
    'turn off AppArmor in an annotation',
    `object.metadata.?annotations.orValue({}).all(key, !key.startsWith("${APP_ARMOR_PREFIX}") || object.metadata.annotations[key].matches("^(runtime/default)?$|^localhost/"))`,
  ],
  [
    'name a host in a probe or a lifecycle handler',
    `variables.containers.all(c, ${HANDLERS}.all(h, h.?httpGet.?host.orValue("") == "" && h.?tcpSocket.?host.orValue("") == ""))`,
  ],
];

const RANGE_PATTERN = '^[1-9][0-9]{0,4}-[1-9][0-9]{0,4}$';

/** `allowed` has the first and the last port. A malformed label allows none. */
const rangeVariables = (namespace: string): Record<string, string> => ({
  label: `${namespace}.metadata.?labels[?"${ALLOWED_HOST_PORTS_LABEL}"].orValue("")`,
  allowed: `variables.label.matches("${RANGE_PATTERN}") ? variables.label.split("-").map(end, int(end)) : [1, 0]`,
});

const isOutside = (from: string, to: string): string =>
  `(${from} < variables.allowed[0] || ${to} > variables.allowed[1])`;

const IS_OUTSIDE = `" is outside the range " + variables.label + " that the namespace's label ${ALLOWED_HOST_PORTS_LABEL} allows."`;
const LABELLED = { matchExpressions: [{ key: ALLOWED_HOST_PORTS_LABEL, operator: 'Exists' }] };

const toVariables = (variables: Record<string, string>): object[] =>
  Object.entries(variables).map(([name, expression]) => ({ name, expression }));

/**
 * Spells out the API server's defaults. These policies outlast an uninstall, and a server-side apply by another manager
 * conflicts unless this atomic field equals the stored one.
 */
const match = (
  selector: object,
  operations: string[],
  resources: readonly string[],
  group = '',
  version = 'v1',
): object => ({
  ...{ matchPolicy: 'Equivalent', namespaceSelector: {}, objectSelector: {}, ...selector },
  resourceRules: [{ apiGroups: [group], apiVersions: [version], resources, operations, scope: '*' }],
});
const WRITES = ['CREATE', 'UPDATE'];

const imagesOf = (version: string): string => `${containersOf(version)}.map(c, c.?image.orValue(""))`;

/** Labels and the ServiceAccount prove nothing, because a workload's template can have them too. */
const IS_VM_POD = [
  // Every pod that the controller builds from a user's template, or adopts, is controlled by its workload.
  '!object.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false))',
  // A GitOps tool may have every permission, and applies what a team has written.
  `request.?options.?fieldManager.orValue("") == "${FIELD_MANAGER}"`,
  // The controller's user name differs between installations and member clusters. No role in a namespace grants this.
  `authorizer.group("${RBAC_GROUP}").resource("clusterroles").name("${AGENT_ACCOUNT}").check("bind").allowed()`,
].join(' && ');

const podPolicy = (
  namespaceSelector: object,
  variables: Record<string, string> = {},
  validations: object[] = [],
  explanation = '',
): object => ({
  matchConstraints: match({ namespaceSelector }, WRITES, ['pods', 'pods/ephemeralcontainers']),
  matchConditions: [
    // As in Pod Security, an update counts only if it runs other code. So an older pod can still be patched and deleted.
    { name: 'new-code', expression: `oldObject == null || ${imagesOf('object')} != ${imagesOf('oldObject')}` },
    { name: 'no-vm-pod', expression: `!(${IS_VM_POD})` },
  ],
  variables: toVariables({
    containers: containersOf('object'),
    securityContexts:
      '([dyn(object).spec] + variables.containers).filter(each, has(each.securityContext)).map(each, each.securityContext)',
    ...variables,
  }),
  validations: [
    ...CONTROLS.map(([what, expression]) => ({
      expression,
      message: `At the Pod Security level baseline, a pod may not ${what}.${explanation}`,
      reason: 'Forbidden',
    })),
    ...validations,
  ],
});

const PORT_VARIABLES = {
  ...rangeVariables('namespaceObject'),
  outside: `variables.containers.map(c, c.?ports.orValue([]).map(port, port.?hostPort.orValue(0)).filter(port, port != 0 && ${isOutside('port', 'port')})).filter(ports, size(ports) > 0)`,
};

const PORTS_IN_RANGE = {
  // A pod's ports cannot change, and a narrower range must not stop its updates in place.
  expression: 'oldObject != null || size(variables.outside) == 0',
  messageExpression: `"The host port " + string(variables.outside[0][0]) + ${IS_OUTSIDE}`,
  reason: 'Forbidden',
};

const rangesOf = (version: string): string => `dyn(${version}).spec.?hostPorts.orValue([])`;
const IS_STORED = `oldObject != null && ${rangesOf('oldObject')}.exists(old, old.from <= range.from && range.to <= old.to)`;

/** Otherwise only the pods that happen to get such a number would fail. A stored range blocks no other edit. */
const WORKLOAD_POLICY = {
  matchConstraints: match({ namespaceSelector: LABELLED }, WRITES, WORKLOADS, API_GROUP, API_VERSION_NAME),
  variables: toVariables({
    ...rangeVariables('namespaceObject'),
    outside: `${rangesOf('object')}.filter(range, ${isOutside('range.from', 'range.to')} && !(${IS_STORED}))`,
  }),
  validations: [
    {
      expression: 'size(variables.outside) == 0',
      messageExpression: `"spec.hostPorts: a part of " + string(variables.outside[0].from) + "-" + string(variables.outside[0].to) + ${IS_OUTSIDE}`,
      reason: 'Invalid',
    },
  ],
};

const HAS_LABEL = `object.metadata.?labels[?"${ALLOWED_HOST_PORTS_LABEL}"].hasValue()`;

/** The selector also matches a namespace that loses the label. */
const NAMESPACE_POLICY = {
  matchConstraints: match({ objectSelector: LABELLED }, WRITES, ['namespaces']),
  variables: toVariables(rangeVariables('object')),
  validations: [
    {
      expression: `!${HAS_LABEL} || (variables.allowed[0] <= variables.allowed[1] && variables.allowed[1] <= 65535)`,
      message: `The label ${ALLOWED_HOST_PORTS_LABEL} must be a range of ports, such as 7000-7999.`,
      reason: 'Invalid',
    },
    {
      expression: `${HAS_LABEL} || object.metadata.?labels[?"${ENFORCE_LABEL}"].orValue("") != "privileged"`,
      message: `Without the label ${ALLOWED_HOST_PORTS_LABEL}, this namespace would admit privileged pods. Also set ${ENFORCE_LABEL}=baseline.`,
      reason: 'Invalid',
    },
  ],
};

export const baselinePolicyObjects = (): KubernetesObject[] => [
  ...policyObjects(BASELINE_POLICY, podPolicy(LABELLED, PORT_VARIABLES, [PORTS_IN_RANGE])),
  ...policyObjects(`${BASELINE_POLICY}-workloads`, WORKLOAD_POLICY),
  ...policyObjects(`${BASELINE_POLICY}-namespaces`, NAMESPACE_POLICY),
];

const NOT_EXEMPT = {
  matchExpressions: [
    { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-system', SYSTEM_NAMESPACE] },
    { key: OPT_OUT_LABEL, operator: 'NotIn', values: ['true'] },
  ],
};

const refusal = (operation: string, resource: string, expression: string, message: string): object => ({
  matchConstraints: match({ namespaceSelector: NOT_EXEMPT }, [operation], [resource]),
  validations: [{ expression, message, reason: 'Forbidden' }],
});

/** Otherwise the role `edit` could turn the policy off. */
const KEEP_ACCOUNT = refusal(
  'DELETE',
  'serviceaccounts',
  `oldObject.metadata.name != "${AGENT_ACCOUNT}" || has(namespaceObject.metadata.deletionTimestamp)`,
  `This ServiceAccount keeps privileged pods out of a namespace with VMs. To delete it, first label the namespace ${OPT_OUT_LABEL}=true.`,
);

/** Its root user could replace the disk's directory with a link, which the kubelet would follow to another team's disk. */
const NO_EXEC_IN_SETUP = refusal(
  'CONNECT',
  'pods/exec',
  `!request.name.startsWith("vm-") || object.?container.orValue("") != "${PREPARE_CONTAINER}"`,
  `No command may run in the container ${PREPARE_CONTAINER} of a VM, which is root in a directory of the node.`,
);

const WHY_WITH_VMS = ` This level protects the disks of VMs in a namespace that has had a VM or a backup repository. An administrator can lift it with the namespace label ${OPT_OUT_LABEL}=true.`;

/** The controller creates the agents' ServiceAccount before a namespace's first VM pod, so nobody has to set a label. */
export const vmBaselinePolicyObjects = (): KubernetesObject[] => [
  ...policyObjects(
    `${BASELINE_POLICY}-vms`,
    { ...podPolicy(NOT_EXEMPT, {}, [], WHY_WITH_VMS), paramKind: { apiVersion: 'v1', kind: 'ServiceAccount' } },
    'Deny',
    { paramRef: { name: AGENT_ACCOUNT, parameterNotFoundAction: 'Allow' } },
  ),
  // With this, a dry run tells which pods a first VM would lock out. The node agents' account always exists.
  policyBinding(VM_BASELINE_CHECK, {
    policyName: `${BASELINE_POLICY}-vms`,
    validationActions: ['Deny'],
    paramRef: { namespace: SYSTEM_NAMESPACE, name: AGENT_ACCOUNT, parameterNotFoundAction: 'Allow' },
    matchResources: {
      matchPolicy: 'Equivalent',
      namespaceSelector: {},
      objectSelector: { matchLabels: { [BASELINE_CHECK_LABEL]: 'true' } },
    },
  }),
  ...policyObjects(`${BASELINE_POLICY}-vm-account`, KEEP_ACCOUNT),
  ...policyObjects(`${BASELINE_POLICY}-vm-exec`, NO_EXEC_IN_SETUP),
];
