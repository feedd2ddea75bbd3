/** Pods on both sides of each control of the Pod Security level `baseline`, other than host ports. */

interface Parts {
  spec?: object;
  annotations?: object;
  container?: object;
  init?: object;
}

type Case = [name: string, parts: Parts, isAllowed: boolean];

export const podOf = ({ spec, annotations, container, init }: Parts = {}, name = 'probe') => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, annotations },
  spec: {
    containers: [
      { name: 'first', image: 'game:1' },
      { name: 'game', image: 'game:1', ...container },
    ],
    ...(init && { initContainers: [{ name: 'init', image: 'game:1', ...init }] }),
    ...spec,
  },
});

type Setting = [fields: object, isAllowed: boolean];

const each = (allowed: unknown[], refused: unknown[], toFields: (value: unknown) => object): Setting[] =>
  [...allowed, ...refused].map((value) => [toFields(value), allowed.includes(value)]);

const PROFILES = [{ type: 'RuntimeDefault' }, { type: 'Localhost', localhostProfile: 'game' }];

/** Valid in the securityContext of both a pod and a container. */
const SHARED_CONTEXTS = [
  ...each(PROFILES, [{ type: 'Unconfined' }], (seccompProfile) => ({ seccompProfile })),
  ...each(PROFILES, [{ type: 'Unconfined' }], (appArmorProfile) => ({ appArmorProfile })),
  ...each(
    [{}, { level: 's0:c1' }, ...['', 'init_', 'kvm_', 'engine_'].map((kind) => ({ type: `container_${kind}t` }))],
    [{ type: 'spc_t' }, { user: 'system_u' }, { role: 'system_r' }],
    (seLinuxOptions) => ({ seLinuxOptions }),
  ),
  ...each([{}, { runAsUser: 0 }, { windowsOptions: { hostProcess: false } }], [], (fields) => fields as object),
];

export const CONTAINER_CONTEXTS = [
  ...SHARED_CONTEXTS,
  ...each([false], [true], (privileged) => ({ privileged })),
  ...each([true], [], (allowPrivilegeEscalation) => ({ allowPrivilegeEscalation })),
  ...each(['Default'], [], (procMount) => ({ procMount })),
  ...each(
    [
      'AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID SYS_CHROOT',
    ],
    ['NET_RAW', 'CHOWN SYS_ADMIN', 'ALL', 'chown', 'CAP_CHOWN'],
    (names) => ({ capabilities: { add: String(names).split(' '), drop: ['ALL'] } }),
  ),
];

const SYSCTLS = each(
  [
    'kernel.shm_rmid_forced',
    ...'ip_local_port_range ip_local_reserved_ports ip_unprivileged_port_start ping_group_range tcp_fin_timeout tcp_keepalive_intvl tcp_keepalive_probes tcp_keepalive_time tcp_rmem tcp_syncookies tcp_wmem'
      .split(' ')
      .map((name) => `net.ipv4.${name}`),
  ],
  ['kernel.msgmax', 'net.core.somaxconn', 'net/ipv4/tcp_rmem'],
  (name) => ({ sysctls: [{ name, value: '1' }] }),
);

// These pods are never stored, so nothing calls the host.
const HANDLERS = ['httpGet', 'tcpSocket'].flatMap((action) =>
  each([undefined], ['127.0.0.1'], (host) => ({ [action]: { port: 80, host } })),
);

const HANDLER_USES = HANDLERS.flatMap(([handler, isAllowed]): Setting[] => [
  ...['startupProbe', 'readinessProbe', 'livenessProbe'].map((field): Setting => [{ [field]: handler }, isAllowed]),
  ...['postStart', 'preStop'].map((field): Setting => [{ lifecycle: { [field]: handler } }, isAllowed]),
]);

const SPECS = [
  ...['hostNetwork', 'hostPID', 'hostIPC'].flatMap((field) => each([false], [true], (value) => ({ [field]: value }))),
  ...each([{ emptyDir: {} }, { nfs: { server: '127.0.0.1', path: '/' } }], [{ hostPath: { path: '/' } }], (source) => ({
    volumes: [{ name: 'first' }, { name: 'data', ...(source as object) }],
  })),
  ...[...SHARED_CONTEXTS, ...SYSCTLS].map(([securityContext, isAllowed]): Setting => [{ securityContext }, isAllowed]),
];

const ANNOTATIONS = [
  ...each(['', 'runtime/default', 'localhost/game'], ['unconfined'], (value) => ({
    'container.apparmor.security.beta.kubernetes.io/game': value,
  })),
  ...each(['unconfined'], [], (value) => ({ 'seccomp.security.alpha.kubernetes.io/pod': value })),
];

const CONTAINERS = [
  ...CONTAINER_CONTEXTS.map(([securityContext, isAllowed]): Setting => [{ securityContext }, isAllowed]),
  ...HANDLER_USES,
];

const UNMASKED = { securityContext: { procMount: 'Unmasked' } };
const HOST_PROCESS = { securityContext: { windowsOptions: { hostProcess: true } } };

const toCases = (settings: Setting[], toParts: (fields: object) => Parts): Case[] =>
  settings.map(([fields, isAllowed]) => [JSON.stringify(toParts(fields)), toParts(fields), isAllowed]);

export const CASES: Case[] = [
  ['a plain pod', {}, true],
  ...toCases(SPECS, (spec) => ({ spec })),
  ...toCases(ANNOTATIONS, (annotations) => ({ annotations })),
  ...toCases(CONTAINERS, (container) => ({ container })),
  // Only a sidecar may have probes.
  ...toCases(CONTAINERS, (init) => ({ init: { ...init, restartPolicy: 'Always' } })),
  ['a privileged init container', { init: { securityContext: { privileged: true } } }, false],
  // The API server accepts a host process only on the node's network.
  ['a host process', { spec: { hostNetwork: true, ...HOST_PROCESS } }, false],
];

/** `baseline` allows these from Kubernetes 1.35 or 1.37. */
export const NEWER_PODS: Parts[] = [
  { spec: { hostUsers: false }, container: UNMASKED },
  { spec: { hostUsers: false }, init: UNMASKED },
  ...['tcp_notsent_lowat', 'tcp_slow_start_after_idle'].map((name) => ({
    spec: { securityContext: { sysctls: [{ name: `net.ipv4.${name}`, value: '1' }] } },
  })),
];
