/** Adds the sidecar that serves the Agones SDK to a new pod. apps/agones-sdk/ has its program. See docs/adr/0060-agones-sdk.md. */
import { AGONES_SDK_ACCOUNT } from '../../crds/api.ts';
import type { AgonesHealth } from '../../crds/fleet.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Container, Pod, PodSpec } from '../../crds/kubernetes.ts';
import { fieldsOf, itemsOf, parseObject } from '../util/plain-json.ts';
import { AGONES_SDK_ANNOTATION } from '../well-known-keys.ts';
import {
  fitOwnSecurityContext,
  fitPullSecrets,
  fitResources,
  type NamespaceRules,
  type Needs,
} from './added-containers.ts';
import { AWAITS_ADDRESS_ANNOTATION } from './host-ports.ts';
import { withPortOutsideIstio } from './mesh.ts';
import { listNamedPorts, type NamedPort } from './named-ports.ts';

export const SDK_CONTAINER = 'agones-sdk';
/** The first two are the SDK's, on localhost. The kubelet's probes come from outside the pod, so they have their own. */
export const SDK_PORTS = { grpc: 9357, http: 9358, probes: 9359 } as const;
export const SDK_VOLUME = 'holdfast-agones-sdk';
const DIRECTORY = '/var/run/holdfast';
export const SETTINGS_VARIABLE = 'HOLDFAST_AGONES_SDK';
/** The files of the downward API cannot have these. */
export const POD_IPS_VARIABLE = 'HOLDFAST_POD_IPS';

/** What the sidecar is told, as JSON in `SETTINGS_VARIABLE`. */
export interface SdkSettings {
  /** The name of the workload. */
  fleet: string;
  health: Required<AgonesHealth>;
  listName: string;
  /** The list's capacity until the pod's first offer. */
  claimsPerPod: number;
  ports: Record<keyof typeof SDK_PORTS, number>;
  /** The downward API has no pod spec. */
  gamePorts?: NamedPort[];
  /** Has the files `token`, `ca.crt`, `namespace`, `name`, `uid`, `labels` and `annotations`. */
  directory: string;
}

/** Comes from the controller's flags. It is no part of a revision, so that an upgrade starts no rollout. */
export interface SdkProgram extends Pick<SdkSettings, 'listName'> {
  /** Holdfast's own image. */
  image: string;
}

/** For a pod that never runs. */
export const PLACEHOLDER_SDK: SdkProgram = { image: 'holdfast', listName: '' };

interface SdkOptions extends SdkProgram, Pick<SdkSettings, 'fleet'> {
  health?: AgonesHealth;
  claimsPerPod?: number;
  hasService: boolean;
  rules: NamespaceRules;
}

/**
 * Every pod pays for this process's memory, and it is mostly idle: no optimizing compilers, and the smallest young generation.
 * Each collection is a full one, because a busy game's garbage would otherwise double the process, which then does not shrink.
 */
export const SDK_NODE_FLAGS = [
  '--gc-global',
  '--optimize-for-size',
  '--no-opt',
  '--no-maglev',
  '--no-sparkplug',
  '--v8-pool-size=1',
];

export const GAME_VARIABLES = [
  { name: 'AGONES_SDK_GRPC_PORT', value: String(SDK_PORTS.grpc) },
  { name: 'AGONES_SDK_HTTP_PORT', value: String(SDK_PORTS.http) },
];

const SOURCES = [
  { serviceAccountToken: { path: 'token' } },
  { configMap: { name: 'kube-root-ca.crt' } },
  {
    downwardAPI: {
      items: ['namespace', 'name', 'uid', 'labels', 'annotations'].map((path) => ({
        path,
        fieldRef: { fieldPath: `metadata.${path}` },
      })),
    },
  },
];

const NEEDS: Needs = {
  cpu: { request: 20, limit: 500, guaranteed: 100 },
  memory: { request: 48, limit: 128, guaranteed: 128, least: 64 },
};

const PROGRAM_DIRECTORY = '/opt/holdfast/dist/agones-sdk';

/** A restart would break the game's streams, so there is no liveness probe, and the startup probe never gives up. */
const PROBES = {
  startupProbe: {
    exec: { command: ['node', ...SDK_NODE_FLAGS, `${PROGRAM_DIRECTORY}/wait-for-start.js`, String(SDK_PORTS.probes)] },
    ...{ periodSeconds: 1, timeoutSeconds: 60, failureThreshold: 1_000_000 },
  },
  readinessProbe: {
    httpGet: { path: '/ready', port: SDK_PORTS.probes },
    ...{ periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 3 },
  },
};

/** The kubelet has no certificate, so Istio with strict mTLS resets a probe that it has not rewritten. Linkerd admits probes. */
export const withProbesOutsideMesh = (annotations: Record<string, string> = {}): Record<string, string> =>
  withPortOutsideIstio(annotations, SDK_PORTS.probes);

function buildSidecar(spec: PodSpec, gamePorts: NamedPort[], options: SdkOptions): Container {
  const { image, fleet, listName, health, claimsPerPod = 1, rules } = options;
  const { disabled = false, periodSeconds = 5, failureThreshold = 3, initialDelaySeconds = 5 } = health ?? {};
  const settings: SdkSettings = {
    ...{ fleet, listName, claimsPerPod, ports: SDK_PORTS, gamePorts, directory: DIRECTORY },
    health: { disabled, periodSeconds, failureThreshold, initialDelaySeconds },
  };
  return {
    name: SDK_CONTAINER,
    image,
    restartPolicy: 'Always',
    command: ['node', ...SDK_NODE_FLAGS, `${PROGRAM_DIRECTORY}/main.js`],
    env: [
      // The kubelet expands `$(NAME)` in a value, and turns `$$` into `$`.
      { name: SETTINGS_VARIABLE, value: JSON.stringify(settings).split('$').join('$$') },
      { name: POD_IPS_VARIABLE, valueFrom: { fieldRef: { fieldPath: 'status.podIPs' } } },
      { name: 'UV_THREADPOOL_SIZE', value: '1' },
    ],
    ...PROBES,
    resources: fitResources(spec, NEEDS, rules, { startsFirst: true }),
    securityContext: fitOwnSecurityContext(spec, spec.containers[0]),
    volumeMounts: [{ name: SDK_VOLUME, mountPath: DIRECTORY, readOnly: true }],
  };
}

/** Undefined if the pod runs as Holdfast's ServiceAccount. `serviceAccount` is a deprecated alias. */
export function ownAccountOf({ serviceAccountName, serviceAccount }: PodSpec): string | undefined {
  const name = serviceAccountName || serviceAccount;
  return typeof name === 'string' && name !== '' && name !== AGONES_SDK_ACCOUNT ? name : undefined;
}

/** A pod with its own ServiceAccount gets that account's token and pull secrets from Kubernetes. */
const fitAccount = (spec: PodSpec, rules: NamespaceRules): Partial<PodSpec> =>
  ownAccountOf(spec) === undefined
    ? {
        serviceAccountName: spec.serviceAccountName || AGONES_SDK_ACCOUNT,
        ...fitPullSecrets(spec, rules),
        automountServiceAccountToken: false,
      }
    : {};

const withVariables = (container: Container): Container => ({
  ...container,
  env: [...itemsOf(container.env), ...GAME_VARIABLES],
});

/**
 * The sidecar comes first, because init containers may call the SDK. All else is appended, so that core/revisions/dry-run-field.ts
 * has only that shift to undo.
 */
function withAgonesSdk(pod: Pod, options: SdkOptions): Pod {
  const { spec } = pod;
  const annotations = {
    ...pod.metadata.annotations,
    ...(options.hasService && { [AWAITS_ADDRESS_ANNOTATION]: 'true' }),
  };
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations: withProbesOutsideMesh(annotations) },
    spec: {
      ...spec,
      ...fitAccount(spec, options.rules),
      initContainers: [
        buildSidecar(spec, listNamedPorts(pod), options),
        ...(spec.initContainers ?? []).map(withVariables),
      ],
      containers: spec.containers.map(withVariables),
      volumes: [...itemsOf(spec.volumes), { name: SDK_VOLUME, projected: { sources: SOURCES } }],
    },
  };
}

/** A recorded template, or a pod. */
interface Annotated {
  metadata?: { annotations?: Record<string, string> };
}

const sdkAnnotationOf = ({ metadata }: Annotated): string | undefined => metadata?.annotations?.[AGONES_SDK_ANNOTATION];

export const hasAgonesSdk = (object: Annotated): boolean => sdkAnnotationOf(object) !== undefined;

/** Undefined without the sidecar. */
export const agonesHealthOf = (object: Annotated): AgonesHealth | undefined =>
  hasAgonesSdk(object) ? (parseObject(sdkAnnotationOf(object)) ?? {}) : undefined;

/** The field of `spec.fleet` in which two revisions differ. */
export function findSdkChange(from: Annotated, to: Annotated): 'agonesSdk' | 'agonesHealth' | undefined {
  if (hasAgonesSdk(from) !== hasAgonesSdk(to)) return 'agonesSdk';
  return sdkAnnotationOf(from) === sdkAnnotationOf(to) ? undefined : 'agonesHealth';
}

/** Without the annotation, a container of this name is the user's. */
export const isSdkContainer = (pod: Pod, name: string): boolean => name === SDK_CONTAINER && hasAgonesSdk(pod);

/** Adds the sidecar if the revision of the new pod asks for it. */
export function withRevisionSdk(
  pod: Pod,
  { metadata, spec }: GameWorkload,
  program: SdkProgram,
  rules: NamespaceRules = {},
): Pod {
  const health = agonesHealthOf(pod);
  if (health === undefined) return pod;
  const claimsPerPod = 'fleet' in spec ? spec.fleet?.claimsPerPod : undefined;
  const hasService = spec.serviceTemplate !== undefined;
  return withAgonesSdk(pod, { ...program, fleet: metadata.name, health, claimsPerPod, hasService, rules });
}

/** Removes the parts of the sidecar that depend on Holdfast's version, the controller's flags and the namespace, not on the revision. */
export function withoutSdkProgram(pod: Pod): Pod {
  if (!hasAgonesSdk(pod)) return pod;
  const initContainers = pod.spec.initContainers?.filter(({ name }) => name !== SDK_CONTAINER);
  const volumes = itemsOf(pod.spec.volumes).filter((volume) => fieldsOf(volume).name !== SDK_VOLUME);
  return { ...pod, spec: { ...pod.spec, initContainers, volumes, imagePullSecrets: undefined } };
}
