/** Predicts what each Release that the apply touches will do, whether or not the Release itself is in the input. */

import { type Forecast, forecastRelease } from '../../../core/preview/forecast.ts';
import { expectMember } from '../../../core/preview/member.ts';
import { findAdmission } from '../../../core/preview/release.ts';
import { toUnknownRelease } from '../../../core/release/misconfigured.ts';
import { listMembers } from '../../../core/release/text.ts';
import type { Member } from '../../../core/release/types.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { Release } from '../../../crds/release/release.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { releases as releaseType } from '../../../kubernetes/resource-types.ts';
import type { PreviewContext } from './context.ts';
import { type Draft, type DraftPlan, isAffected, keyOf, mapLimited, refOf } from './drafts.ts';
import { judgeMember, listAfterApply, remaining } from './previews.ts';
import type { OtherBlocker } from './types.ts';

export interface TouchedRelease {
  release: Release;
  /** Present if the apply changes the Release itself, or sets it going. */
  plan?: DraftPlan;
  /** The members that have a plan. */
  members: Draft[];
  /** Absent if the user may not read the members. */
  forecast?: Forecast;
}

const releaseOf = ({ metadata }: KubernetesObject): string | undefined => metadata.labels?.[RELEASE_LABEL];

export async function listReleases(context: PreviewContext, namespace: string): Promise<Release[]> {
  const all = await listAfterApply({ ...context, others: [] }, [releaseType], namespace);
  return all.filter(({ kind }) => kind === 'Release') as Release[];
}

export async function forecastReleases(drafts: Draft[], context: PreviewContext): Promise<TouchedRelease[]> {
  const changing = drafts
    .filter(({ plan }) => isAffected(plan))
    .flatMap(({ live, applied }) => [live ?? [], applied ?? []].flat());
  const nameOf = (each: KubernetesObject): string | undefined =>
    each.kind === 'Release' ? each.metadata.name : releaseOf(each);
  const causes = [...changing, ...context.deleted.values()].filter(nameOf);
  const touched: TouchedRelease[] = [];
  for (const [namespace, objects] of Map.groupBy(causes, ({ metadata }) => metadata.namespace ?? '')) {
    if (namespace === '') continue;
    const local = drafts.filter(({ plan }) => plan.namespace === namespace && plan.change !== 'error');
    for (const applied of await listReleases(context, namespace)) {
      const { name } = applied.metadata;
      if (!objects.some((each) => nameOf(each) === name)) continue;
      const own = local.find(({ plan }) => plan.kind === 'Release' && plan.name === name);
      const release = { ...applied, status: ((own?.live ?? applied) as Release).status };
      const members = local.filter((each) => (each.plan.workload ?? each.plan.vm) && releaseOf(each.applied!) === name);
      const forecast = await readForecast(release, members, context);
      touched.push({ release, plan: own && isAffected(own.plan) ? own.plan : undefined, members, forecast });
    }
  }
  return touched;
}

async function readForecast(
  release: Release,
  members: Draft[],
  context: PreviewContext,
): Promise<Forecast | undefined> {
  const { reader, inputs, nowMs } = context;
  const known = new Set(
    [...(inputs.get(release.metadata.namespace) ?? []), ...members.map(({ applied }) => applied!)].map(keyOf),
  );
  try {
    const stored = remaining(context, await reader.members(release))
      .filter((each) => !(known.has(keyOf(each)) || each.metadata.deletionTimestamp))
      .map((live): Partial<Draft> => ({ live, applied: live }));
    const all = await mapLimited([...members, ...stored], (draft) => toExpectedMember(draft, context));
    return forecastRelease(release, all, nowMs);
  } catch (error) {
    if (!isApiError(error, 'forbidden')) throw error;
    reader.notes.add(`You may not read all members of ${refOf(release)}, so the plan cannot check its stages.`);
    return undefined;
  }
}

async function toExpectedMember({ live, applied, plan }: Partial<Draft>, context: PreviewContext): Promise<Member> {
  const spec = fieldsOf(fieldsOf(applied).spec);
  // After a client dry run, an unchanged template lacks the defaults by which its ReplicaSet is found.
  const isSame = live?.kind === 'Deployment' && !plan?.fields.some(({ path }) => path.startsWith('spec.template'));
  const object = isSame
    ? { ...applied!, spec: { ...spec, template: fieldsOf(fieldsOf(live).spec).template } }
    : applied!;
  return expectMember(await judgeMember(context, { live, applied: object }), {
    rollout: plan?.workload?.rollout,
    power: plan?.vm?.power,
    isAwaitingAdmission: plan?.admission !== undefined,
    hasReplicas: spec.replicas !== 0,
    createdAtMs: live === undefined ? context.nowMs : undefined,
  });
}

/** Adds each finding to the plan of the object that causes it. Returns the blockers of a Release that does not change. */
export function addForecast(
  { release, plan, members, forecast }: TouchedRelease,
  { reader }: PreviewContext,
): OtherBlocker[] {
  if (forecast === undefined) return [];
  const { name, namespace = '' } = release.metadata;
  const { version } = release.spec;
  const affected = new Map(members.filter((each) => isAffected(each.plan)).map((each) => [refOf(each.applied!), each]));
  const report = (causes: Member[], describe: (subject: string) => string): void => {
    for (const { plan: own, live } of causes.flatMap(({ id }) => affected.get(id) ?? [])) {
      if (live === undefined) continue;
      // This is the more exact reason why it is not simply admitted.
      own.blockers = [...own.blockers.filter(({ code }) => code !== 'NotAdmitted'), { message: describe('it') }];
    }
    const rest = causes.filter(({ id }) => !affected.has(id));
    if (rest.length > 0) plan?.blockers.push({ message: describe(listMembers(rest, () => undefined)) });
  };
  report(
    forecast.reverted,
    (subject) =>
      `Returning ${subject} to an earlier template under version ${version} halts release/${name}. To roll back, change the version too.`,
  );
  report(
    forecast.edited,
    (subject) =>
      `Editing ${subject} needs a new version of release/${name}: the stages of version ${version} have not tested that edit.`,
  );
  for (const { plan: own, live } of forecast.ahead.flatMap(({ id }) => affected.get(id) ?? []))
    if (live === undefined)
      own.warnings.push(
        `It is new, so it starts with version ${version} at once, before the earlier stages have tested that.`,
      );
  if (plan !== undefined) {
    plan.blockers.push(...forecast.blockers);
    plan.warnings.push(...forecast.warnings);
    return [];
  }
  for (const text of forecast.warnings) reader.notes.add(`release/${name}: ${text}`);
  return forecast.blockers.map(({ message }) => ({
    kind: 'Release',
    namespace,
    name,
    message: `release/${name}: ${message}`,
  }));
}

/** Names each member's Release and stage, and warns of one that leaves its Release or has none. */
export async function addMembership({ plan, live, applied }: Draft, context: PreviewContext): Promise<void> {
  if (applied === undefined || !(plan.workload ?? plan.vm)) return;
  const [before, name] = [live && releaseOf(live), releaseOf(applied)];
  if (before && !name) plan.warnings.push(`It leaves release/${before}, so its updates no longer wait for a stage.`);
  if (!name) return;
  const release = (await listReleases(context, plan.namespace)).find(({ metadata }) => metadata.name === name);
  plan.member = { release: name, stage: findAdmission(applied, name, release).stage };
  if (release === undefined && plan.admission === undefined && before !== name && context.reader.mayRead(releaseType))
    plan.warnings.push(`${toUnknownRelease(name).message}.`);
}
