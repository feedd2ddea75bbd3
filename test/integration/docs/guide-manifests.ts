/** Finds the complete manifests of the guides, and the objects that they refer to. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { NAME_LABEL } from '../../../core/compute-node/names.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import { CANARY_ANNOTATION } from '../../../crds/api.ts';
import { DEPLOYMENT_LABEL } from '../../../crds/gateway.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { ROOT } from '../../support/commands.ts';
import { USER_PAGES } from './user-pages.ts';

interface Guide {
  path: string;
  /** The objects of each manifest, in the order of the page. */
  manifests: KubernetesObject[][];
}

/** A `yaml` block, or the here-document of a `kubectl apply`. One that does not begin with `apiVersion` is a fragment. */
const MANIFEST = /(?:```yaml|(?:apply|create) -f - <<'?EOF'?)\n((?: *#.*\n)* *apiVersion:[\s\S]*?)^ *(?:```|EOF)$/gm;

export const findManifests = (page: string): KubernetesObject[][] =>
  [...page.matchAll(MANIFEST)].map(([, text = '']) => {
    // A block in a list is indented, and so is its `---`.
    const [indent] = /^ */.exec(text)!;
    return parseAllDocuments(text.replaceAll(new RegExp(`^${indent}`, 'gm'), '')).map((document) => {
      if (document.errors[0] !== undefined) throw document.errors[0];
      return document.toJS();
    });
  });

/** Leaves out the pages that have no manifest. */
export const readGuides = (): Guide[] =>
  USER_PAGES.map((path) => ({ path, manifests: findManifests(readFileSync(join(ROOT, path), 'utf8')) })).filter(
    ({ manifests }) => manifests.length > 0,
  );

export const referencePageOf = (kind: string): string =>
  `docs/reference/${kind.replace(/\B[A-Z]/g, '-$&').toLowerCase()}.md`;

/** The manifest with which a kind's reference page begins. */
export function readSampleManifest(kind: string): KubernetesObject {
  const [introduction = ''] = readFileSync(join(ROOT, referencePageOf(kind)), 'utf8').split('\n## ');
  return findManifests(introduction)[0]![0]!;
}

/** The kind that a field or label of this name refers to, wherever it is in an object. */
const KIND_BY_KEY: Readonly<Record<string, string>> = {
  templateName: 'HookTemplate',
  serviceName: 'Service',
  stableService: 'Service',
  canaryService: 'Service',
  computeNode: 'ComputeNode',
  repository: 'ComputeBackupRepository',
  backup: 'ComputeNodeBackup',
  [NAME_LABEL]: 'ComputeNode',
  [RELEASE_LABEL]: 'Release',
  [DEPLOYMENT_LABEL]: 'Deployment',
};

/** As `Kind/name`. A route is named after its backend, because Holdfast finds it by the Services that it lists. */
function listReferences(value: unknown, key = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => listReferences(item, key));
  if (typeof value === 'string') {
    if (key === CANARY_ANNOTATION) return listReferences(parse(value));
    const kind = KIND_BY_KEY[key];
    return kind === undefined ? [] : [`${kind}/${value}`, ...(key === 'canaryService' ? [`route to ${value}`] : [])];
  }
  if (typeof value !== 'object' || value === null) return [];
  const { kind = 'Service', name } = value as { kind?: string; name?: string };
  if (key === 'backendRefs' || key === 'scaleTargetRef') return [`${kind}/${name}`];
  return Object.entries(value).flatMap(([childKey, child]) => listReferences(child, childKey));
}

const listDefinitions = (object: KubernetesObject): string[] => [
  `${object.kind}/${object.metadata?.name}`,
  ...(object.kind?.endsWith('Route') ? listReferences(object).map((to) => to.replace('Service/', 'route to ')) : []),
];

/** What the first manifest refers to, and no manifest of the page defines. */
export function findUndefined(manifests: KubernetesObject[][]): string[] {
  const defined = manifests.flat().flatMap(listDefinitions);
  return [...new Set(listReferences(manifests[0]))].filter((reference) => !defined.includes(reference));
}
