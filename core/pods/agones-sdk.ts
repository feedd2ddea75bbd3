/** Adds the sidecar that serves the Agones SDK to a new pod. agones-sdk/ has its program. See docs/adr/0060-agones-sdk.md. */
import { AGONES_SDK_ACCOUNT } from '../../crds/api.ts';
import type { AgonesHealth } from '../../crds/fleet.ts';
import type { Container, Pod } from '../../crds/kubernetes.ts';
import { itemsOf } from '../util/plain-json.ts';
import { RESTRICTED_SECURITY_CONTEXT } from './busybox.ts';

export const SDK_CONTAINER = 'agones-sdk';
/** The first two are the SDK's, on localhost. The kubelet's probes come from outside the pod, so they have their own. */
export const SDK_PORTS = { grpc: 9357, http: 9358, probes: 9359 } as const;
const VOLUME = 'holdfast-agones-sdk';
const DIRECTORY = '/var/run/holdfast';
export const SETTINGS_VARIABLE = 'HOLDFAST_AGONES_SDK';

/** What the sidecar is told, as JSON in `SETTINGS_VARIABLE`. */
export interface SdkSettings {
  /** The name of the workload. */
  fleet: string;
  health: Required<AgonesHealth>;
  listName: string;
  /** The list's capacity until the pod's first offer. */
  claimsPerPod: number;
  ports: Record<keyof typeof SDK_PORTS, number>;
  /** Has the files `token`, `ca.crt`, `namespace`, `name`, `uid`, `labels` and `annotations`. */
  directory: string;
}

export interface SdkOptions extends Pick<SdkSettings, 'fleet' | 'listName'> {
  /** Holdfast's own image. */
  image: string;
  health?: AgonesHealth;
  claimsPerPod?: number;
}

/** Every pod pays for this process's memory, and it is mostly idle: no optimizing compilers, and a small young generation. */
export const SDK_NODE_FLAGS = [
  '--max-semi-space-size=1',
  '--no-opt',
  '--no-maglev',
  '--no-sparkplug',
  '--v8-pool-size=1',
];

const GAME_VARIABLES = [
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

const probe = (path: string, failureThreshold: number): object => ({
  httpGet: { path, port: SDK_PORTS.probes },
  periodSeconds: 1,
  timeoutSeconds: 5,
  failureThreshold,
});

function buildSidecar({ image, fleet, listName, health, claimsPerPod = 1 }: SdkOptions): Container {
  const { disabled = false, periodSeconds = 5, failureThreshold = 3, initialDelaySeconds = 5 } = health ?? {};
  const settings: SdkSettings = {
    ...{ fleet, listName, claimsPerPod, ports: SDK_PORTS, directory: DIRECTORY },
    health: { disabled, periodSeconds, failureThreshold, initialDelaySeconds },
  };
  return {
    name: SDK_CONTAINER,
    image,
    restartPolicy: 'Always',
    command: ['node', ...SDK_NODE_FLAGS, '/opt/holdfast/dist/agones-sdk/main.js'],
    env: [
      // The kubelet expands `$(NAME)` in a value, and turns `$$` into `$`.
      { name: SETTINGS_VARIABLE, value: JSON.stringify(settings).split('$').join('$$') },
      { name: 'UV_THREADPOOL_SIZE', value: '1' },
    ],
    // A restart would break the game's streams, so there is no liveness probe, and this one never gives up.
    startupProbe: probe('/started', 1_000_000),
    readinessProbe: probe('/ready', 3),
    resources: { requests: { cpu: '20m', memory: '48Mi' }, limits: { cpu: '500m', memory: '128Mi' } },
    securityContext: RESTRICTED_SECURITY_CONTEXT,
    volumeMounts: [{ name: VOLUME, mountPath: DIRECTORY, readOnly: true }],
  };
}

/** Everything is appended, so that indexes in the API server's errors still match the template. */
export function withAgonesSdk(pod: Pod, options: SdkOptions): Pod {
  const { spec } = pod;
  return {
    ...pod,
    spec: {
      ...spec,
      serviceAccountName: AGONES_SDK_ACCOUNT,
      automountServiceAccountToken: false,
      initContainers: [...(spec.initContainers ?? []), buildSidecar(options)],
      containers: spec.containers.map((each) => ({ ...each, env: [...itemsOf(each.env), ...GAME_VARIABLES] })),
      volumes: [...itemsOf(spec.volumes), { name: VOLUME, projected: { sources: SOURCES } }],
    },
  };
}
