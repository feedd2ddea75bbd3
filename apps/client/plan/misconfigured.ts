/** Finds what looks meant for a Release but is not held by it: in the input, and beside the Releases that the apply touches. */
import { versionOf } from '../../../core/preview/release.ts';
import {
  findMisconfiguration,
  type Misconfiguration,
  resemblesRelease,
  toUnknownRelease,
} from '../../../core/release/misconfigured.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { Release } from '../../../crds/release/release.ts';
import { jobs } from '../../../kubernetes/resource-types.ts';
import type { PreviewContext } from './context.ts';
import { refOf } from './drafts.ts';
import { MEMBER_TYPES, WORKLOAD_TYPES } from './kinds.ts';
import { listAfterApply } from './previews.ts';
import { listReleases } from './releases.ts';
import type { OtherBlocker } from './types.ts';

/** An unchanged workload counts too, because the version would pass it by. */
export async function findMisconfigured(touched: Release[], context: PreviewContext): Promise<OtherBlocker[]> {
  const given = new Set([...[...context.inputs.values()].flat(), ...context.others]);
  const blockers: OtherBlocker[] = [];
  for (const namespace of new Set([...given].map(({ metadata }) => metadata.namespace ?? ''))) {
    const local = touched.filter(({ metadata }) => metadata.namespace === namespace);
    const names =
      local.length === 0 ? [] : (await listReleases(context, namespace)).map(({ metadata }) => metadata.name);
    for (const object of await listAfterApply(
      context,
      local.length === 0 ? [] : [...WORKLOAD_TYPES, jobs],
      namespace,
    )) {
      const mistake = findMisconfiguration(object);
      const problem = mistake ?? findUnknownRelease(object, names);
      // The plans of the member and of its Release name an unmanaged member.
      if (problem === undefined || problem.reason === 'Unmanaged') continue;
      if (!((mistake && given.has(object)) || local.some((release) => isMeantFor(release, problem, names)))) continue;
      const { kind = '', metadata } = object;
      blockers.push({ kind, namespace, name: metadata.name, message: `${refOf(object)}: ${problem.message}.` });
    }
  }
  return blockers;
}

function findUnknownRelease(object: KubernetesObject, names: string[]): Misconfiguration | undefined {
  const name = object.metadata.labels?.[RELEASE_LABEL];
  const canBeMember = MEMBER_TYPES.some(({ kind }) => kind === object.kind);
  return canBeMember && name && !names.includes(name) ? toUnknownRelease(name, versionOf(object)) : undefined;
}

/** `names` are those of all Releases of the namespace. A name unlike them may be that of a Release in another cluster. */
function isMeantFor(
  { metadata: { name }, spec, status }: Release,
  problem: Misconfiguration,
  names: string[],
): boolean {
  const { release: written, version } = problem;
  const hasVersion = version !== undefined && [spec.version, status?.version].includes(version);
  if (written === undefined) return hasVersion || names.length === 1;
  if (names.includes(written)) return written === name;
  return resemblesRelease(written, name, hasVersion);
}
