/** Reads what the preview of each kind needs. The objects of the input count as applied. */
import { withoutHash } from '../../core/deployment/replica-sets.ts';
import { readRecord } from '../../core/deployment/rollout-record.ts';
import { findSettingsError } from '../../core/deployment/settings.ts';
import { UserFacingError } from '../../core/errors.ts';
import { previewVm } from '../../core/preview/compute-node.ts';
import { previewDeployment } from '../../core/preview/deployment.ts';
import { previewGameWorkload } from '../../core/preview/game-workload.ts';
import type { HookTemplates } from '../../core/preview/hooks.ts';
import { previewRelease } from '../../core/preview/release.ts';
import type { ReleasePreview, VmPreview, WorkloadPreview } from '../../core/preview/types.ts';
import { equalTemplates, withoutUnset } from '../../core/revisions/normalize-template.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { RELEASE_LABEL } from '../../core/well-known-keys.ts';
import { readCanarySettings } from '../../crds/canary-annotation.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { KubernetesObject, PodTemplateSpec } from '../../crds/kubernetes.ts';
import type { Release } from '../../crds/release/release.ts';
import { listOwnedSets } from '../workload/deployment-sets.ts';
import { checkTemplate, dryRunPod } from './check-template.ts';
import type { ClusterReader } from './cluster-reader.ts';

export interface Edit<T = KubernetesObject> {
  live: T | undefined;
  applied: T;
}

export interface PreviewContext {
  reader: ClusterReader;
  /** The objects of the input as they would be stored, by namespace. */
  inputs: ReadonlyMap<string | undefined, KubernetesObject[]>;
  isClientDryRun: boolean;
  nowMs: number;
}

const NODES_UNKNOWN =
  'Nodes cannot be listed, so the plan takes them to be Ready and up to date, and may name other pods.';

const inputsOf = ({ inputs }: PreviewContext, { metadata }: KubernetesObject): KubernetesObject[] =>
  inputs.get(metadata.namespace) ?? [];

async function readHookTemplates(context: PreviewContext, owner: KubernetesObject): Promise<HookTemplates> {
  const stored = await context.reader.hookTemplates(owner.metadata.namespace ?? '');
  const given = inputsOf(context, owner).filter(({ kind }) => kind === 'HookTemplate') as HookTemplate[];
  return Object.fromEntries([...stored, ...given].map((template) => [template.metadata.name, template]));
}

export async function previewGame(context: PreviewContext, edit: Edit<GameWorkload>): Promise<WorkloadPreview> {
  const { reader, isClientDryRun, nowMs } = context;
  const { live, applied } = edit;
  checkTemplate(applied);
  const isTemplateNew = live === undefined || !equalTemplates(live.spec.template, applied.spec.template);
  const [dependents, listed, hookTemplates, warnings] = await Promise.all([
    reader.dependents(applied),
    reader.nodes(),
    readHookTemplates(context, applied),
    isTemplateNew && !isClientDryRun ? dryRunPod(reader.client, applied) : [],
  ]);
  const nodes = listed ?? Object.fromEntries(dependents.pods.map(({ spec }) => [spec.nodeName ?? '', { ready: true }]));
  const preview = previewGameWorkload({ ...edit, ...dependents, nodes, hookTemplates, nowMs });
  const isGuess = listed === undefined && preview.untouched < dependents.pods.length;
  return { ...preview, warnings: [...warnings, ...preview.warnings, ...(isGuess ? [NODES_UNKNOWN] : [])] };
}

export async function previewPlainDeployment(
  context: PreviewContext,
  edit: Edit<Deployment>,
): Promise<WorkloadPreview> {
  const { reader, isClientDryRun, nowMs } = context;
  const { live } = edit;
  const settings = { live: live && readCanarySettings(live), applied: readCanarySettings(edit.applied) };
  const problem = findSettingsError({ deployment: edit.applied, settings: settings.applied });
  if (problem !== undefined) throw new UserFacingError(problem);
  const replicaSets = live === undefined ? [] : await listOwnedSets(reader.client, live);
  const hookTemplates = settings.applied === undefined ? {} : await readHookTemplates(context, edit.applied);
  const applied = isClientDryRun ? withStoredDefaults(edit.applied, replicaSets) : edit.applied;
  return previewDeployment({ live, applied, settings, replicaSets, hookTemplates, nowMs });
}

/** A client dry run adds no pod defaults, so a template can lack only those and still be that of a ReplicaSet. */
function withStoredDefaults(deployment: Deployment, sets: ReplicaSet[]): Deployment {
  // Requests default to limits in a pod, but not in a template.
  const resourcesOf = ({ spec }: PodTemplateSpec): string =>
    canonicalJson(
      [...spec.containers, ...(spec.initContainers ?? [])].map(({ resources }) => withoutUnset({ resources })),
    );
  const wanted = deployment.spec.template;
  const template = sets
    .map(({ spec }) => withoutHash(spec.template))
    .findLast((stored) => equalTemplates(stored, wanted) && resourcesOf(stored) === resourcesOf(wanted));
  return template === undefined ? deployment : { ...deployment, spec: { ...deployment.spec, template } };
}

export const previewComputeNode = ({ nowMs }: PreviewContext, { live, applied }: Edit<ComputeNode>): VmPreview =>
  previewVm(live, applied, nowMs);

export async function findRelease(context: PreviewContext, member: KubernetesObject): Promise<Release | undefined> {
  const name = member.metadata.labels?.[RELEASE_LABEL];
  const isNamed = ({ kind, metadata }: KubernetesObject): boolean => kind === 'Release' && metadata.name === name;
  const given = inputsOf(context, member).find(isNamed) as Release | undefined;
  return given ?? (await context.reader.releases(member.metadata.namespace ?? '')).find(isNamed);
}

function isWaitingNow(member: KubernetesObject): boolean {
  if (member.kind === 'Deployment') return readRecord(member as Deployment)?.last?.view.release?.gate === 'Waiting';
  if (member.kind !== 'ComputeNode') return (member as GameWorkload).status?.release?.gate === 'Waiting';
  return (member as ComputeNode).status?.conditions?.some(({ type }) => type === 'RestartRequired') === true;
}

/** `waiting` has the objects of the input that wait for an admission. */
export async function previewStages(
  context: PreviewContext,
  { live, applied }: Edit<Release>,
  waiting: ReadonlySet<KubernetesObject>,
): Promise<ReleasePreview> {
  const idOf = ({ kind, metadata }: KubernetesObject): string => `${kind}/${metadata.name}`;
  const given = inputsOf(context, applied).filter(({ kind }) => kind !== 'Release' && kind !== 'HookTemplate');
  const replaced = new Set(given.map(idOf));
  const [stored, hookTemplates] = await Promise.all([
    context.reader.members(applied),
    readHookTemplates(context, applied),
  ]);
  const members = [
    ...stored
      .filter((object) => !replaced.has(idOf(object)))
      .map((object) => ({ object, isWaiting: isWaitingNow(object) })),
    ...given
      .filter(({ metadata }) => metadata.labels?.[RELEASE_LABEL] === applied.metadata.name)
      .map((object) => ({ object, isWaiting: waiting.has(object) })),
  ];
  return previewRelease({ live, applied, members, hookTemplates });
}
