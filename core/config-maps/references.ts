/** Finds and renames the references of a pod spec to ConfigMaps. A template is stored unvalidated, so any part may be malformed. */
import type { Container, PodSpec } from '../../crds/kubernetes.ts';
import { type Fields, fieldsOf, isFields, itemsOf } from '../util/plain-json.ts';

const objectsOf = (list: unknown): Fields[] => itemsOf(list).map(fieldsOf);

const volumeReferences = (volume: Fields): Fields[] =>
  [volume, ...objectsOf(fieldsOf(volume.projected).sources)].map(({ configMap }) => configMap).filter(isFields);

const variableReferences = ({ env, envFrom }: Fields): Fields[] =>
  [
    ...objectsOf(envFrom).map(({ configMapRef }) => configMapRef),
    ...objectsOf(env).map(({ valueFrom }) => fieldsOf(valueFrom).configMapKeyRef),
  ].filter(isFields);

/** Revisions list their ConfigMaps in this order, so it must not change. */
const allReferences = ({ volumes, initContainers, containers }: Fields): Fields[] => [
  ...objectsOf(volumes).flatMap(volumeReferences),
  ...[initContainers, containers].flatMap(objectsOf).flatMap(variableReferences),
];

export const listConfigMapNames = (spec: PodSpec): string[] => [
  ...new Set(allReferences(fieldsOf(spec)).map(({ name }) => String(name))),
];

export const isOptional = (spec: PodSpec, configMap: string): boolean =>
  allReferences(spec).every(({ name, optional }) => name !== configMap || optional === true);

/** The kubelet mounts a new directory for a missing key, and that stays in the pod even if the key returns. */
function listSubPaths(
  { volumes, initContainers, containers }: PodSpec,
  isWanted: (reference: Fields) => boolean,
): unknown[] {
  const whole = objectsOf(volumes).filter(
    (volume) =>
      itemsOf(fieldsOf(volume.projected).sources).length <= 1 &&
      volumeReferences(volume).some((reference) => isWanted(reference) && itemsOf(reference.items).length === 0),
  );
  const mounts = [initContainers, containers].flatMap(objectsOf).flatMap(({ volumeMounts }) => objectsOf(volumeMounts));
  return mounts.filter((mount) => whole.some(({ name }) => name === mount.name)).map(({ subPath }) => subPath);
}

/** The keys without which a pod does not start as its template says. */
export function listRequiredKeys(spec: PodSpec, configMap: string): string[] {
  const isWanted = ({ name, optional }: Fields): boolean => name === configMap && optional !== true;
  const named = allReferences(spec)
    .filter(isWanted)
    .flatMap((reference) => [reference, ...objectsOf(reference.items)].map(({ key }) => key));
  return [...named, ...listSubPaths(spec, isWanted)].filter(
    (key): key is string => typeof key === 'string' && /^\.?[-\w][-.\w]*$/.test(key),
  );
}

/** A name for which `rename` returns undefined stays. */
export function renameConfigMaps(spec: PodSpec, rename: (name: string) => string | undefined): PodSpec {
  // Unlike structuredClone, this separates two references that are one object.
  const copy: PodSpec = JSON.parse(JSON.stringify(spec));
  for (const reference of allReferences(copy)) reference.name = rename(String(reference.name)) ?? reference.name;
  return copy;
}

/** The kubelet updates only `files` under a running process. */
export type ConfigUse = 'variables' | 'subPath' | 'files';

/** If the container uses the ConfigMap in several ways, one that needs a restart comes first. */
export function findConfigUse(spec: PodSpec, container: Container, configMap: string): ConfigUse | undefined {
  const isWanted = ({ name }: Fields): boolean => name === configMap;
  if (variableReferences(container).some(isWanted)) return 'variables';
  const volumes = objectsOf(spec.volumes).filter((volume) => volumeReferences(volume).some(isWanted));
  const mounts = objectsOf(container.volumeMounts).filter((mount) => volumes.some(({ name }) => name === mount.name));
  if (mounts.length === 0) return undefined;
  return mounts.some(({ subPath, subPathExpr }) => subPath || subPathExpr) ? 'subPath' : 'files';
}

export const isMountedAsFiles = (spec: PodSpec, configMap: string): boolean =>
  [spec.initContainers, spec.containers]
    .flatMap(objectsOf)
    .some((container) => findConfigUse(spec, container as Container, configMap) === 'files');
