/** Finds what keeps the sidecar of the Agones SDK from working. manifests/host-port-policy.ts refuses the same at apply time. */
import { AGONES_SDK_ACCOUNT } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Container, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { type Fields, fieldsOf, itemsOf } from '../util/plain-json.ts';
import { hasAgonesSdk, SDK_CONTAINER, SDK_PORTS, SDK_VOLUME } from './agones-sdk.ts';
import { HOT_PATCH_CONFIG_ANNOTATION } from './hot-patch/config.ts';

const PORTS: unknown[] = Object.values(SDK_PORTS);
const RESTARTS = 'because a restarted game would inherit Ready';
const SHARES = "cannot be true, because the game could read the sidecar's token";

/** What follows a field's path in a message. */
const SDK_DEMANDS = {
  passthrough: `cannot be true for a range with the ports ${SDK_PORTS.grpc} to ${SDK_PORTS.probes}, which are the sidecar's`,
  restartPolicy: `must be Never, ${RESTARTS}`,
  restartPolicyRules: `cannot be set, ${RESTARTS}`,
  hostNetwork: "cannot be true, because the pods of a node would share the SDK's ports",
  hostPID: SHARES,
  shareProcessNamespace: SHARES,
  automountServiceAccountToken: 'cannot be true, because only the sidecar may have the token',
  serviceAccountName: `cannot be set, because the pod runs as ${AGONES_SDK_ACCOUNT}`,
  os: 'cannot be windows, because the sidecar runs on Linux',
  hotPatch: 'cannot be set, because pods are never updated in place',
  container: `cannot have the name ${SDK_CONTAINER}, which is the sidecar's`,
  volume: `cannot have the name ${SDK_VOLUME}, which is that of the sidecar's volume`,
  token: 'cannot have a serviceAccountToken, because only the sidecar may have the token',
  port: `cannot use the ports ${SDK_PORTS.grpc} to ${SDK_PORTS.probes}, which are the sidecar's`,
};

export type SdkDemand = keyof typeof SDK_DEMANDS;

export const formatSdkProblem = (path: string, demand: SdkDemand): string =>
  `With fleet.agonesSdk, ${path} ${SDK_DEMANDS[demand]}`;

type Check = [isWrong: boolean, path: string, demand: SdkDemand];

export const SDK_FORBIDDEN_FLAGS = [
  'hostNetwork',
  'hostPID',
  'shareProcessNamespace',
  'automountServiceAccountToken',
] as const;
/** The second is a deprecated alias. */
export const ACCOUNT_FIELDS = ['serviceAccountName', 'serviceAccount'];
export const OS_LABEL = 'kubernetes.io/os';

const objectsOf = (list: unknown): Fields[] => itemsOf(list).map(fieldsOf);

const checkContainer = (container: Container, path: string, isInit: boolean): Check[] => [
  [container.name === SDK_CONTAINER, path, 'container'],
  [!isInit && (container.restartPolicy ?? 'Never') !== 'Never', `${path}.restartPolicy`, 'restartPolicy'],
  // The rule of an init container can restart all containers.
  [itemsOf(container.restartPolicyRules).length > 0, `${path}.restartPolicyRules`, 'restartPolicyRules'],
  [objectsOf(container.ports).some(({ containerPort }) => PORTS.includes(containerPort)), `${path}.ports`, 'port'],
  [objectsOf(container.volumeMounts).some(({ name }) => name === SDK_VOLUME), `${path}.volumeMounts`, 'volume'],
];

const checkVolume = ({ name, projected }: Fields, path: string): Check[] => [
  [name === SDK_VOLUME, path, 'volume'],
  [objectsOf(fieldsOf(projected).sources).some((source) => source.serviceAccountToken), `${path}.projected`, 'token'],
];

function findTemplateProblem({ metadata, spec }: PodTemplateSpec): string | undefined {
  const hotPatch = metadata?.annotations?.[HOT_PATCH_CONFIG_ANNOTATION];
  const checks: Check[] = [
    [spec.restartPolicy !== 'Never', 'spec.restartPolicy', 'restartPolicy'],
    [hotPatch !== undefined, `metadata.annotations["${HOT_PATCH_CONFIG_ANNOTATION}"]`, 'hotPatch'],
    ...SDK_FORBIDDEN_FLAGS.map((field): Check => [spec[field] === true, `spec.${field}`, field]),
    ...ACCOUNT_FIELDS.map(
      (field): Check => [
        (spec[field] || AGONES_SDK_ACCOUNT) !== AGONES_SDK_ACCOUNT,
        `spec.${field}`,
        'serviceAccountName',
      ],
    ),
    [fieldsOf(spec.os).name === 'windows', 'spec.os.name', 'os'],
    [fieldsOf(spec.nodeSelector)[OS_LABEL] === 'windows', `spec.nodeSelector["${OS_LABEL}"]`, 'os'],
    ...(['containers', 'initContainers'] as const).flatMap((list) =>
      (spec[list] ?? []).flatMap((each, index) =>
        checkContainer(each, `spec.${list}[${index}]`, list !== 'containers'),
      ),
    ),
    ...objectsOf(spec.volumes).flatMap((volume, index) => checkVolume(volume, `spec.volumes[${index}]`)),
  ];
  const found = checks.find(([isWrong]) => isWrong);
  return found && formatSdkProblem(`spec.template.${found[1]}`, found[2]);
}

/** `template` is that of the workload's revision. */
export function findSdkProblem({ spec }: GameWorkload, template: PodTemplateSpec): string | undefined {
  if (!hasAgonesSdk(template)) return undefined;
  const index = (spec.hostPorts ?? []).findIndex(
    ({ passthrough, from, to }) => passthrough && from <= SDK_PORTS.probes && SDK_PORTS.grpc <= to,
  );
  return index < 0
    ? findTemplateProblem(template)
    : formatSdkProblem(`spec.hostPorts[${index}].passthrough`, 'passthrough');
}
