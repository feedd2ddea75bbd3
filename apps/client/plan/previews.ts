/** Reads what the preview of each kind needs. The objects of the input count as applied. */
import { listStatusContents } from '../../../core/config-maps/sources.ts';
import { hasConfig } from '../../../core/config-maps/template.ts';
import { withoutHash } from '../../../core/deployment/replica-sets.ts';
import { findSettingsError } from '../../../core/deployment/settings.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { updatesInPlace } from '../../../core/kinds.ts';
import { listReadyReaders, type ReadyReader } from '../../../core/pods/in-place/gate-need.ts';
import { equalTemplates } from '../../../core/pods/normalize-template.ts';
import { isStoredAlike } from '../../../core/preview/apply/stored-template.ts';
import { previewVm } from '../../../core/preview/compute-node.ts';
import { previewDeployment } from '../../../core/preview/deployment.ts';
import { checkPreviewSize, previewGameWorkload } from '../../../core/preview/game-workload.ts';
import type { HookTemplates } from '../../../core/preview/hooks.ts';
import { describeUnmanaged, judgeAppliedMember, type MemberObject } from '../../../core/preview/member.ts';
import { type MemberState, previewRelease } from '../../../core/preview/release.ts';
import type { Findings, ReleasePreview, VmPreview, WorkloadPreview } from '../../../core/preview/types.ts';
import type { Member } from '../../../core/release/types.ts';
import { toRevisions } from '../../../core/revisions/revisions.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import { readCanarySettings } from '../../../crds/canary-annotation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Deployment, ReplicaSet } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { DisruptionBudget } from '../../../crds/gateway.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { Release } from '../../../crds/release/release.ts';
import { podDisruptionBudgets, type ResourceType, services } from '../../../kubernetes/resource-types.ts';
import { dryRunDeploymentPod, judgeTemplate } from './check-template.ts';
import type { PreviewContext } from './context.ts';
import { type Edit, keyOf } from './drafts.ts';
import { MEMBER_TYPES } from './kinds.ts';
import { warnAboutSharedConfig } from './shared-config.ts';
import { findStall, listWarnings, ofType, TRAFFIC_TYPES } from './traffic.ts';
import { listConfigChanges, withResolvedConfig } from './versioned-config.ts';

const NODES_UNKNOWN =
  'Nodes cannot be listed, so the plan takes them to be Ready and up to date, and may name other pods.';

const inputsOf = ({ inputs }: PreviewContext, { metadata }: KubernetesObject): KubernetesObject[] =>
  inputs.get(metadata.namespace) ?? [];

export const remaining = <T extends KubernetesObject>({ deleted }: PreviewContext, stored: T[]): T[] =>
  stored.filter((each) => !deleted.has(keyOf(each)));

/** The stored objects of `types` that stay, and the objects of the input, whatever their kind. */
export async function listAfterApply(
  context: PreviewContext,
  types: readonly ResourceType[],
  namespace: string,
): Promise<KubernetesObject[]> {
  const stored = remaining(context, await context.reader.listPermitted(types, namespace));
  const all = [
    ...stored.filter(({ metadata }) => metadata.deletionTimestamp === undefined),
    ...(context.inputs.get(namespace) ?? []),
    ...context.others.filter(({ metadata }) => metadata.namespace === namespace),
  ];
  return [...new Map(all.map((each) => [keyOf(each), each])).values()];
}

export async function readHookTemplates(context: PreviewContext, owner: KubernetesObject): Promise<HookTemplates> {
  const stored = remaining(context, await context.reader.hookTemplates(owner.metadata.namespace ?? ''));
  const given = inputsOf(context, owner).filter(({ kind }) => kind === 'HookTemplate') as HookTemplate[];
  return Object.fromEntries([...stored, ...given].map((template) => [template.metadata.name, template]));
}

const READER_TYPES: readonly ResourceType[] = [services, podDisruptionBudgets];

/** Undefined if the user may not list them, or if the workload restarts nothing in place. */
async function readReadyReaders(context: PreviewContext, workload: GameWorkload): Promise<ReadyReader[] | undefined> {
  if (!updatesInPlace(workload)) return undefined;
  const all = await listAfterApply(context, READER_TYPES, workload.metadata.namespace ?? '');
  if (!READER_TYPES.every((each) => context.reader.mayRead(each))) return undefined;
  return listReadyReaders(ofType(all, services), ofType(all, podDisruptionBudgets) as DisruptionBudget[]);
}

const NO_FINDINGS: Findings = { blockers: [], warnings: [] };

const withFindings = (preview: WorkloadPreview, { blockers, warnings }: Findings): WorkloadPreview => ({
  ...preview,
  blockers: [...blockers, ...preview.blockers],
  warnings: [...warnings, ...preview.warnings],
});

export const previewWorkload = (context: PreviewContext, edit: Edit): Promise<WorkloadPreview> =>
  edit.applied.kind === 'Deployment'
    ? previewPlainDeployment(context, edit as Edit<Deployment>)
    : previewGame(context, edit as Edit<GameWorkload>);

async function previewGame(context: PreviewContext, edit: Edit<GameWorkload>): Promise<WorkloadPreview> {
  const { reader, nowMs } = context;
  const { live, applied } = edit;
  checkPreviewSize(edit);
  const findings = await judgeTemplate(context, edit);
  const [dependents, listed, hookTemplates, readyReaders] = await Promise.all([
    reader.dependents(applied),
    reader.nodes(),
    readHookTemplates(context, applied),
    live && readReadyReaders(context, applied),
  ]);
  const nodes = listed ?? Object.fromEntries(dependents.pods.map(({ spec }) => [spec.nodeName ?? '', { ready: true }]));
  const revisions = toRevisions(dependents.controllerRevisions);
  const resolved = await withResolvedConfig(context, edit, revisions);
  const preview = previewGameWorkload({
    live,
    applied: context.isRollback ? withoutCanary(resolved) : resolved,
    ...dependents,
    nodes,
    hookTemplates,
    readyReaders,
    nowMs,
  });
  const isGuess = listed === undefined && preview.untouched < dependents.pods.length;
  const { rollout } = preview;
  const templateOf = (revision?: string) => revisions.find(({ name }) => name === revision)?.template;
  const stable = templateOf(rollout?.fromRevision);
  const replaced = rollout?.state === 'rollsBack' ? templateOf(rollout.supersedes) : stable;
  const config = replaced && (await listConfigChanges(context, replaced, resolved));
  const shared = live ? await warnAboutSharedConfig(context, resolved, { rollout, stable }) : [];
  const warnings = [...preview.warnings, ...shared, ...(isGuess ? [NODES_UNKNOWN] : [])];
  return withFindings({ ...preview, config, warnings }, findings);
}

const withoutCanary = ({ spec, ...workload }: GameWorkload): GameWorkload =>
  ({ ...workload, spec: { ...spec, updateStrategy: { ...spec.updateStrategy, canary: undefined } } }) as GameWorkload;

async function previewPlainDeployment(context: PreviewContext, edit: Edit<Deployment>): Promise<WorkloadPreview> {
  const { reader, isClientDryRun, nowMs } = context;
  const { live } = edit;
  const settings = { live: live && readCanarySettings(live), applied: readCanarySettings(edit.applied) };
  const problem = findSettingsError({ deployment: edit.applied, settings: settings.applied });
  if (problem !== undefined) throw new UserFacingError(problem);
  if (context.isRollback && typeof settings.applied === 'object')
    settings.applied = { ...settings.applied, steps: [], backgroundHook: undefined };
  const replicaSets = live === undefined ? [] : await reader.replicaSets(live);
  const hookTemplates = settings.applied === undefined ? {} : await readHookTemplates(context, edit.applied);
  const applied = isClientDryRun ? withStoredDefaults(edit.applied, replicaSets) : edit.applied;
  const isTried = !isClientDryRun && !(live && equalTemplates(live.spec.template, applied.spec.template));
  const findings = isTried ? await dryRunDeploymentPod(reader.client, applied, context.skipped) : NO_FINDINGS;
  const preview = withFindings(
    previewDeployment({ live, applied, settings, replicaSets, hookTemplates, nowMs }),
    findings,
  );
  const { rollout } = preview;
  const stable = replicaSets.find(({ metadata }) => metadata.name === rollout?.fromRevision)?.spec.template;
  if (live) preview.warnings.push(...(await warnAboutSharedConfig(context, applied, { rollout, stable })));
  if (typeof settings.applied !== 'object' || settings.applied.traffic === undefined) return preview;
  const { traffic, steps } = settings.applied;
  const objects = await listAfterApply(context, TRAFFIC_TYPES, applied.metadata.namespace ?? '');
  const state = { deployment: applied, replicaSets, objects };
  const warned = withFindings(preview, { ...NO_FINDINGS, warnings: await listWarnings(reader, state, traffic) });
  return withTrafficProblem(warned, findStall(reader, state, traffic, steps));
}

/** Such a problem holds up only a canary, so without one it is about the next rollout. */
function withTrafficProblem(preview: WorkloadPreview, problem: string | undefined): WorkloadPreview {
  if (problem === undefined) return preview;
  const hasCanary = preview.rollout?.state === 'starts' || preview.rollout?.state === 'continues';
  const found = hasCanary ? { blockers: [{ message: problem }] } : { warnings: [problem] };
  return withFindings(preview, { ...NO_FINDINGS, ...found });
}

/** A client dry run adds no pod defaults, so a template can lack only those and still be that of a ReplicaSet. */
function withStoredDefaults(deployment: Deployment, sets: ReplicaSet[]): Deployment {
  const template = sets
    .map(({ spec }) => withoutHash(spec.template))
    .findLast((stored) => isStoredAlike(stored, deployment.spec.template));
  return template === undefined ? deployment : { ...deployment, spec: { ...deployment.spec, template } };
}

export const previewComputeNode = ({ nowMs }: PreviewContext, { live, applied }: Edit<ComputeNode>): VmPreview =>
  previewVm(live, applied, nowMs);

export async function findRelease(context: PreviewContext, member: KubernetesObject): Promise<Release | undefined> {
  const name = member.metadata.labels?.[RELEASE_LABEL];
  const isNamed = ({ kind, metadata }: KubernetesObject): boolean => kind === 'Release' && metadata.name === name;
  const given = inputsOf(context, member).find(isNamed) as Release | undefined;
  return given ?? remaining(context, await context.reader.releases(member.metadata.namespace ?? '')).find(isNamed);
}

export async function judgeMember(context: PreviewContext, edit: Edit): Promise<Member> {
  const { reader, nowMs } = context;
  const replicaSets = edit.live?.kind === 'Deployment' ? await reader.replicaSets(edit.live as Deployment) : [];
  const member = judgeAppliedMember(edit as Edit<MemberObject>, replicaSets, nowMs);
  const game = edit as Edit<GameWorkload>;
  const resolved = hasConfig(game.applied) ? await withResolvedConfig(context, game, []) : undefined;
  return { ...member, contents: resolved && listStatusContents(resolved.status?.config) };
}

/** A VM has no gate. One that is `Pending`, as during a backup, may wait afterwards. */
export const isWaiting = ({ kind, state, gate }: Member): boolean =>
  gate === 'Waiting' || state === 'Waiting' || (kind === 'ComputeNode' && state === 'Pending');

/** `waiting` has the objects of the input that wait for an admission. */
export async function previewStages(
  context: PreviewContext,
  { live, applied }: Edit<Release>,
  waiting: ReadonlySet<KubernetesObject>,
): Promise<ReleasePreview> {
  const idOf = ({ kind, metadata }: KubernetesObject): string => `${kind}/${metadata.name}`;
  const given = inputsOf(context, applied).filter(({ kind }) => MEMBER_TYPES.some((type) => type.kind === kind));
  const replaced = new Set(given.map(idOf));
  const [stored, hookTemplates] = await Promise.all([
    context.reader.members(applied),
    readHookTemplates(context, applied),
  ]);
  const storedById = new Map(stored.map((object) => [idOf(object), object]));
  const members: MemberState[] = [];
  for (const object of [...remaining(context, stored).filter((each) => !replaced.has(idOf(each))), ...given]) {
    if (object.metadata.labels?.[RELEASE_LABEL] !== applied.metadata.name) continue;
    const member = await judgeMember(context, { live: storedById.get(idOf(object)), applied: object });
    const waits = replaced.has(idOf(object)) ? waiting.has(object) : isWaiting(member);
    members.push({ object, isWaiting: waits, blockers: describeUnmanaged(member) });
  }
  return previewRelease({ live, applied, members, hookTemplates, isRollback: context.isRollback });
}
