/**
 * Compares a pod with a template when the pod's revision no longer exists. Admission, the kubelet and
 * users also modify pods, so only two results are conclusive. If a field set by the template differs in the pod, the
 * pod came from another template. If the pod equals the result of a dry run, it came from this template.
 * Any other pod is kept and reported as `RevisionMissing`, because a restart might disconnect its players for nothing.
 */

import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { withSnapshots } from '../config-maps/copies.ts';
import { implicitContentsOf, withoutImplicit } from '../config-maps/template.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { hasAgonesSdk, withoutSdkProgram, withProbesOutsideMesh } from '../pods/agones-sdk.ts';
import { findFleetChange } from '../pods/declared-values.ts';
import { withEvictableVolumes } from '../pods/evictable-volumes.ts';
import { SAVE_GRACE_SECONDS } from '../pods/grace-period.ts';
import { getHostPorts, withHostPorts, withoutHostPorts } from '../pods/host-ports.ts';
import {
  hasLoader,
  LOADER_LOCAL_VOLUMES,
  withLoadedImage,
  withoutLoaderProgram,
} from '../pods/hot-patch/loader-status.ts';
import { newPod, type Revision } from '../pods/new-pod.ts';
import { withoutUnset } from '../pods/normalize-template.ts';
import { withoutPins } from '../pods/pinned-images.ts';
import { withPodDefaults } from '../pods/pod-defaults.ts';
import { INDEX_VARIABLE } from '../pods/pod-index.ts';
import { withSortedVariables } from '../pods/variable-order.ts';
import { isVolumeClaimOf } from '../pods/volume-claims.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { type Fields, fieldsOf, isFields, mapField, mapItems, mapObject } from '../util/plain-json.ts';
import { OWN_GATES } from '../well-known-keys.ts';
import { withoutInitVariables } from './old-formats.ts';

/** Spec fields that do not come from the template: identity, placement and fields written after creation. */
const PER_POD_FIELDS = ['nodeName', 'hostname', 'subdomain', 'schedulingGates', 'ephemeralContainers'];
const GRACE = 'terminationGracePeriodSeconds';
/** Admission adds a service account token volume with a different suffix for each pod. */
const TOKEN_VOLUME_PREFIX = 'kube-api-access-';

/** Whether the pod differs in a field that the revision's template sets. */
export function conflictsWithRevision(workload: GameWorkload, revision: Revision, pod: Pod): boolean {
  const expected = toComparableSpec(
    workload,
    withHostPorts(newPod(workload, revision, pod.metadata.name), getHostPorts(pod)),
    revision.template,
  );
  return (
    !hasMetadataOf(revision.template, pod) || !isSubset(expected, toComparableSpec(workload, pod, revision.template))
  );
}

/** Whether the pod equals `dryRunPod`, the API server's response to a dry run of the current template. */
export function matchesDryRunPod(workload: GameWorkload, dryRunPod: Pod, pod: Pod): boolean {
  const serialize = (candidate: Pod) =>
    canonicalJson(withSortedVariables(withPodDefaults(toComparableSpec(workload, candidate, workload.spec.template))));
  return hasMetadataOf(workload.spec.template, pod) && serialize(dryRunPod) === serialize(pod);
}

function hasMetadataOf(template: PodTemplateSpec, pod: Pod): boolean {
  // A pod that reads the user's ConfigMaps may be older than the implicit contents.
  const { metadata } = implicitContentsOf(pod).length > 0 ? template : withoutImplicit(template);
  if (findFleetChange({ metadata }, pod) !== undefined) return false;
  const [expected, actual] = [metadata?.annotations, pod.metadata.annotations].map((annotations = {}) => {
    if (hasAgonesSdk(pod)) return withProbesOutsideMesh(annotations);
    return hasLoader(pod) ? withEvictableVolumes(annotations, LOADER_LOCAL_VOLUMES) : annotations;
  });
  return isSubset(fieldsOf(metadata?.labels), pod.metadata.labels ?? {}) && isSubset(fieldsOf(expected), actual);
}

function isSubset(expected: unknown, actual: unknown): boolean {
  if (isFields(expected))
    return isFields(actual) && Object.keys(expected).every((key) => isSubset(expected[key], actual[key]));
  if (!Array.isArray(expected) || !expected.every(isFields)) return canonicalJson(expected) === canonicalJson(actual);
  return Array.isArray(actual) && expected.every((item) => actual.some((other) => isSameItem(item, other)));
}

const isSameItem = (expected: Fields, actual: unknown): boolean =>
  expected.name === fieldsOf(actual).name && isSubset(expected, actual);

/** Removes the fields that differ between pods of the same template. */
function toComparableSpec(workload: GameWorkload, pod: Pod, template: PodTemplateSpec): Fields {
  const comparable = withoutInitVariables(
    withoutSdkProgram(withLoadedImage(withoutPins(withSnapshots(pod, template)))),
  );
  const spec = withoutHostPorts(withoutLoaderProgram(comparable.spec), pod);
  // Pods of 0.8.0 and of BCS lack the grace period that Holdfast adds.
  const isAdded = spec[GRACE] === SAVE_GRACE_SECONDS && !workload.spec.template.spec[GRACE];
  const ignored = isAdded ? [...PER_POD_FIELDS, GRACE] : PER_POD_FIELDS;
  const templateFields = Object.fromEntries(
    Object.entries(withoutUnset(fieldsOf(spec))).filter(([key]) => !ignored.includes(key)),
  );
  const shared = ['containers', 'initContainers'].reduce(
    (fields: Fields, key) => mapField(fields, key, mapItems(withoutPerPodFields)),
    mapField(
      templateFields,
      'readinessGates',
      without('conditionType', (type) => OWN_GATES.includes(type)),
    ),
  );
  const volumes = mapField(shared, 'volumes', without('name', isTokenVolume));
  return withoutUnset(mapField(volumes, 'volumes', mapItems(withoutClaimName(workload))));
}

const withoutPerPodFields = (container: Fields): Fields =>
  mapField(mapField(container, 'volumeMounts', without('name', isTokenVolume)), 'env', without('name', isIndex));

const isTokenVolume = (name: unknown): boolean => String(name).startsWith(TOKEN_VOLUME_PREFIX);

const isIndex = (name: unknown): boolean => name === INDEX_VARIABLE;

const without = (key: string, isExcluded: (value: unknown) => boolean) => (value: unknown) =>
  Array.isArray(value) ? value.filter((item) => !isExcluded(fieldsOf(item)[key])) : value;

/** The claim names of a GameStatefulSet differ for each pod. */
const withoutClaimName = (workload: GameWorkload) => (volume: Fields) =>
  mapField(
    volume,
    'persistentVolumeClaim',
    mapObject(({ claimName, ...claim }) =>
      isGameStatefulSet(workload) && isVolumeClaimOf(workload, String(claimName)) ? claim : { claimName, ...claim },
    ),
  );
