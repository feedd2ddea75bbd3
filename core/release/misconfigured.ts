/** Finds misconfigured workloads: they look meant for a Release, but it cannot take them through its stages as they are written. */
import { API_GROUP, CANARY_ANNOTATION, COMPUTE_GROUP } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { findSimilar } from '../../crds/similar-name.ts';
import { controllerOf } from '../util/ownership.ts';
import { truncateText } from '../util/truncate.ts';
import { MEMBER_VERSION_ANNOTATION, RELEASE_LABEL } from '../well-known-keys.ts';

export interface Misconfiguration {
  reason:
    | 'UnsupportedKind'
    | 'MisplacedLabel'
    | 'MisplacedVersion'
    | 'MisspelledKey'
    | 'MissingLabel'
    | 'UnknownRelease'
    | 'Unmanaged';
  /** The mistake and its fix. It does not name the object, and has no final period. */
  message: string;
  /** The name and the version that the object gives, wherever it does so. */
  release?: string;
  version?: string;
}

type Metadata = Pick<KubernetesObject['metadata'], 'labels' | 'annotations'>;

interface Template {
  metadata?: Metadata;
  spec?: { template?: Template; jobTemplate?: Template; containers?: unknown };
}

/** A label or annotation whose key is the wanted one, or resembles it. */
interface Entry {
  path: string;
  key: string;
  value: string;
}

const MEMBER_KINDS = [
  `${API_GROUP}/GameDeployment`,
  `${API_GROUP}/GameStatefulSet`,
  'apps/Deployment',
  `${COMPUTE_GROUP}/ComputeNode`,
];
/** These inherit labels and annotations from their owner, which is judged instead. */
const INHERITING_KINDS = ['Pod', 'ReplicaSet', 'Job'];
const LABELS = 'metadata.labels';
const ANNOTATIONS = 'metadata.annotations';

/**
 * Takes an object of any kind, live or from a manifest. One without pods is never misconfigured, because tools put common
 * labels on Services and ConfigMaps too. Whether the named Release exists is for the caller to check.
 */
export function findMisconfiguration(object: KubernetesObject): Misconfiguration | undefined {
  const { apiVersion = '', kind = '' } = object;
  const canBeMember = MEMBER_KINDS.includes(`${apiVersion.split('/')[0]}/${kind}`);
  const levels = listLevels(object, '');
  if (!canBeMember && !levels.some(([, { spec }]) => spec?.containers)) return undefined;
  if (INHERITING_KINDS.includes(kind) && controllerOf(object) !== undefined) return undefined;
  const label = findEntry(levels, RELEASE_LABEL, LABELS);
  const version = findEntry(levels, MEMBER_VERSION_ANNOTATION, ANNOTATIONS);
  if (label === undefined && !version?.value) return undefined;
  const mistake: Misconfiguration | undefined = canBeMember
    ? (checkLabel(label) ?? checkVersion(version) ?? checkManaged(object))
    : {
        reason: 'UnsupportedKind',
        message: `A Release cannot hold back the kind ${kind}, so its changes apply at once. Remove ${(label ?? version)?.key} from it`,
      };
  return mistake && { ...mistake, release: label?.value || undefined, version: version?.value };
}

/** What is wrong with a correctly labeled workload if its Release does not exist. */
export const toUnknownRelease = (release: string, version?: string): Misconfiguration => ({
  reason: 'UnknownRelease',
  message: `${RELEASE_LABEL} is "${release}", but its namespace has no such Release. Unless one in another cluster admits them, its updates wait forever`,
  release,
  version,
});

const resembles = (written: string, name: string): boolean =>
  written.toLowerCase() === name || findSimilar(written, [name]) !== undefined;

/** A name that only shares a prefix with the Release's counts if the workload also has the Release's version. */
export const resemblesRelease = (written: string, name: string, hasVersion: boolean): boolean =>
  resembles(written, name) || (hasVersion && (written.startsWith(name) || name.startsWith(written)));

/** The object and its nested templates, each with the prefix of its field paths. */
function listLevels(level: Template | null | undefined, prefix: string): [string, Template][] {
  if (!level) return [];
  return [
    [prefix, level],
    ...listLevels(level.spec?.template, `${prefix}spec.template.`),
    ...listLevels(level.spec?.jobTemplate, `${prefix}spec.jobTemplate.`),
  ];
}

/** Prefers the entry that is right, because a copy elsewhere does no harm. */
function findEntry(levels: [string, Template][], wanted: string, wantedPath: string): Entry | undefined {
  const entries = levels.flatMap(([prefix, { metadata }]) =>
    (['labels', 'annotations'] as const).flatMap((field) =>
      Object.entries<string | number | null>(metadata?.[field] ?? {})
        .filter(([key]) => resemblesKey(key, wanted))
        .map(([key, value]) => ({
          path: `${prefix}metadata.${field}`,
          key,
          value: truncateText(`${value ?? ''}`, 64),
        })),
    ),
  );
  const filled = entries.filter(({ value }) => value !== '');
  return filled.find(({ path, key }) => path === wantedPath && key === wanted) ?? filled[0] ?? entries[0];
}

/** Besides typos, it accepts `holdfast.io/release`, `holdfast-release` and `holdfast.dev/release-name`. */
const resemblesKey = (key: string, wanted: string): boolean =>
  resembles(
    key.replace(/^([^/]*\bholdfast\b[^/]*\/|holdfast(\.dev)?[-_.])/i, 'holdfast.dev/').replace(/[-_.]?name$/i, ''),
    wanted,
  );

function checkLabel(label: Entry | undefined): Misconfiguration | undefined {
  if (label === undefined) {
    const message = `It has a version but no label ${RELEASE_LABEL}, so no Release holds back its updates. Add the label, or remove ${MEMBER_VERSION_ANNOTATION}`;
    return { reason: 'MissingLabel', message };
  }
  const misplaced = checkPlace(label, RELEASE_LABEL, LABELS, 'MisplacedLabel');
  if (misplaced !== undefined) return misplaced;
  if (label.value === '') {
    const message = `The label ${RELEASE_LABEL} is empty, so no Release holds back its updates. Set it to the name of the Release`;
    return { reason: 'MissingLabel', message };
  }
  if (!/[A-Z_]/.test(label.value)) return undefined;
  const message = `${RELEASE_LABEL} is "${label.value}", so its updates wait forever: the name of a Release has no capital letters or underscores`;
  return { reason: 'UnknownRelease', message };
}

/** A member without any version is held back, and blocks its stage. */
const checkVersion = (version: Entry | undefined): Misconfiguration | undefined =>
  version && checkPlace(version, MEMBER_VERSION_ANNOTATION, ANNOTATIONS, 'MisplacedVersion');

function checkPlace(
  { path, key }: Entry,
  wanted: string,
  wantedPath: string,
  reason: Misconfiguration['reason'],
): Misconfiguration | undefined {
  const problem = `${key} has no effect in ${path}`;
  if (key !== wanted) return { reason: 'MisspelledKey', message: `${problem}. Write ${wanted} in ${wantedPath}` };
  return path === wantedPath
    ? undefined
    : { reason, message: `${problem}. Move it to the workload's own ${wantedPath}` };
}

function checkManaged({ kind, metadata }: KubernetesObject): Misconfiguration | undefined {
  if (kind !== 'Deployment' || metadata.annotations?.[CANARY_ANNOTATION] !== undefined) return undefined;
  const message = `A Release can update a Deployment only if it has the annotation ${CANARY_ANNOTATION}, for which "{}" is enough`;
  return { reason: 'Unmanaged', message };
}
