/** Checks a new pod template as the controller does before it updates any pod. The CRDs accept most mistakes in one. */

import { revisionTemplateOf } from '../../../core/config-maps/template.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { assignedUserOf, type NamespaceRules } from '../../../core/pods/added-containers.ts';
import { hasAgonesSdk, ownAccountOf, PLACEHOLDER_SDK, withRevisionSdk } from '../../../core/pods/agones-sdk.ts';
import { findSdkProblem } from '../../../core/pods/agones-sdk-problems.ts';
import { findContainer } from '../../../core/pods/containers.ts';
import { findDeclaredPort } from '../../../core/pods/declared-ports.ts';
import { declaredValuesOf, findFleetChange, findValuesProblem } from '../../../core/pods/declared-values.ts';
import { findHostPortProblem, withAnyHostPorts } from '../../../core/pods/host-ports.ts';
import { hotPatchConfigOf, validateHotPatch } from '../../../core/pods/hot-patch/config.ts';
import { withLoader } from '../../../core/pods/hot-patch/loader-pod.ts';
import { newPod } from '../../../core/pods/new-pod.ts';
import { equalTemplates } from '../../../core/pods/normalize-template.ts';
import { hasNewHostPorts } from '../../../core/preview/claims.ts';
import { isDeniedToUser, judgeForbiddenPod } from '../../../core/preview/forbidden-pod.ts';
import type { Findings } from '../../../core/preview/types.ts';
import { DRY_RUN_ID, dryRunPodName, findTemplateProblem, REJECTION_REASONS } from '../../../core/revisions/dry-run.ts';
import { toWorkloadFieldPath } from '../../../core/revisions/dry-run-field.ts';
import {
  describeWrongPodTypes,
  findUnknownFields,
  listTemplateWarnings,
} from '../../../core/revisions/template-mistakes.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { validateSelector } from '../../../core/workload/selector-validation.ts';
import { DEFAULT_LIST_NAME } from '../../../crds/api.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { readAdmittedPod, readLimitRanges } from '../../../kubernetes/namespace-rules.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { unknownFieldOf } from '../../../kubernetes/warnings.ts';
import { flagValue, readInstallation } from '../doctor/installation.ts';
import type { PreviewContext } from './context.ts';
import type { Edit } from './drafts.ts';
import type { SkippedObject } from './targets.ts';

/** A policy may refuse a pod without an owner, and a new owner has no UID yet. */
const NEW_UID = 'new';
/** The pod never runs, so it does not need the real script. */
const LOADER = { script: 'exit' };

/** A client dry run does not reach the admission policy that refuses this. */
function findPlayersProblem({ spec: { players, template } }: GameWorkload): string | undefined {
  if (players !== undefined && findDeclaredPort(template.spec, players.port) === undefined)
    return `spec.players.port: no container or sidecar of the template declares the port "${players.port}"`;
  const unknown = players?.containers?.find((name) => findContainer(template.spec, name) === undefined);
  return unknown && `spec.players.containers: the template has no container or sidecar named "${unknown}"`;
}

function refuseWrongTypes(workload: GameWorkload, cause?: unknown): void {
  const wrongType = describeWrongPodTypes(workload);
  if (wrongType !== undefined) throw new UserFacingError(`no pod can be created. ${wrongType}`, { cause });
}

/** @throws UserFacingError if the controller would reject the template. */
export function checkTemplate(workload: GameWorkload): void {
  const problem =
    validateSelector(workload) ??
    findSdkProblem(workload, revisionTemplateOf(workload)) ??
    findValuesProblem(revisionTemplateOf(workload)) ??
    validateHotPatch(workload.spec.template) ??
    findHostPortProblem(workload) ??
    findPlayersProblem(workload);
  if (problem !== undefined) throw new UserFacingError(problem);
}

/**
 * Only the controller's flags have the name that no list may have. Whoever may not read them is warned of its default.
 * @throws UserFacingError
 */
export async function checkListName(client: KubernetesClient, workload: GameWorkload): Promise<string[]> {
  const template = revisionTemplateOf(workload);
  if (declaredValuesOf(template).lists === undefined) return [];
  const args = (await readInstallation(client)).controller?.spec?.template.spec.containers[0]?.args;
  const problem = findValuesProblem(template, flagValue(args ?? [], '--agones-sdk-list-name') ?? DEFAULT_LIST_NAME);
  if (problem === undefined) return [];
  if (args !== undefined) throw new UserFacingError(problem);
  return [`Unless Holdfast has another allocator.listName, ${problem}.`];
}

/** The stored template may be one from which no pod can be created. */
function isValidityUnknown({ metadata, status }: GameWorkload): boolean {
  const reason = findCondition(status?.conditions, 'Progressing')?.reason;
  return (
    status?.observedGeneration !== metadata.generation || reason === 'InvalidTemplate' || reason === 'PodCreateFailed'
  );
}

const isPodNew = (live: GameWorkload, applied: GameWorkload): boolean =>
  !equalTemplates(live.spec.template, applied.spec.template) ||
  findFleetChange(revisionTemplateOf(live), revisionTemplateOf(applied)) !== undefined ||
  hasNewHostPorts(live, applied);

/**
 * Checks the applied template, with a dry run of its pod unless the controller has accepted it already.
 * @throws UserFacingError if no pod can be created from it.
 */
export async function judgeTemplate(context: PreviewContext, edit: Edit<GameWorkload>): Promise<Findings> {
  const { live, applied } = edit;
  // A workload that is not in the input is its own edit. Its mistakes must not fail the plan of another object.
  const needsDryRun = live === undefined || (live !== applied && isValidityUnknown(live)) || isPodNew(live, applied);
  let tried: Findings | undefined = { blockers: [], warnings: [] };
  try {
    checkTemplate(applied);
    if (needsDryRun)
      tried = context.isClientDryRun ? undefined : await dryRunPod(context.reader.client, applied, context.skipped);
  } catch (error) {
    if (error instanceof UserFacingError || error instanceof TypeError) refuseWrongTypes(applied, error);
    throw error;
  }
  if (tried === undefined) refuseUntried(edit);
  const { blockers = [], warnings = [] } = tried ?? {};
  const ofLists = needsDryRun ? await checkListName(context.reader.client, applied) : [];
  const ofFields = listTemplateWarnings(applied).map(({ message }) => message);
  return { blockers, warnings: [...ofFields, ...ofLists, ...warnings] };
}

/** Without a dry run, the types of the fields and the controller's last result are all that is known. */
function refuseUntried({ live, applied }: Edit<GameWorkload>): void {
  refuseWrongTypes(applied);
  const { reason, message, observedGeneration } = findCondition(live?.status?.conditions, 'Progressing') ?? {};
  // A ConfigMap of the same input may end a problem of `spec.config`.
  if (live === undefined || reason !== 'InvalidTemplate' || live.status?.config?.problem !== undefined) return;
  if (observedGeneration === live.metadata.generation && canonicalJson(live.spec) === canonicalJson(applied.spec))
    throw new UserFacingError(`no pod can be created. ${message}`);
}

/**
 * The default ServiceAccount stands in for Holdfast's, which the controller may have yet to create. Only the controller knows
 * the image, so the game's stands in for it, which a policy on registries accepts.
 */
function withDryRunSdk(plain: Pod, workload: GameWorkload, rules: NamespaceRules): Pod {
  const pod = withRevisionSdk(
    plain,
    workload,
    { ...PLACEHOLDER_SDK, image: plain.spec.containers[0]?.image ?? '' },
    rules,
  );
  return { ...pod, spec: { ...pod.spec, serviceAccountName: ownAccountOf(plain.spec) ?? 'default' } };
}

async function withAddedContainers(client: KubernetesClient, plain: Pod, workload: GameWorkload): Promise<Pod> {
  const config = hotPatchConfigOf(workload.spec.template);
  if (config === undefined && !hasAgonesSdk(plain)) return plain;
  const limitRanges = await readLimitRanges(client, workload.metadata.namespace ?? '');
  if (config === undefined) return withDryRunSdk(plain, workload, { limitRanges });
  // A dry run fails too if its name is taken, as that of a GameStatefulSet's pod is.
  const metadata = { ...plain.metadata, name: `${workload.metadata.name}-${DRY_RUN_ID}` };
  const assignedUser = assignedUserOf(await readAdmittedPod(client, { ...plain, metadata }), config.container);
  return withLoader(plain, config, LOADER, { limitRanges, assignedUser });
}

/** Undefined if the user may not create pods. @throws UserFacingError if the API server finds the pod invalid. */
async function dryRunPod(
  client: KubernetesClient,
  workload: GameWorkload,
  skipped: readonly SkippedObject[],
): Promise<Findings | undefined> {
  const revision = {
    name: DRY_RUN_ID,
    number: 0,
    template: revisionTemplateOf({ spec: { ...workload.spec, config: undefined } }),
  };
  const owner = { ...workload, metadata: { uid: NEW_UID, ...workload.metadata } };
  const plain = withAnyHostPorts(newPod(owner, revision, dryRunPodName(workload)), workload);
  const pod = await withAddedContainers(client, plain, workload);
  const warnings = new Set<string>();
  const named = findUnknownFields(workload).map(({ path }) => path);
  // An older cluster lacks more fields.
  const onWarning = (text: string): void => {
    const field = unknownFieldOf(text);
    const path = field && toWorkloadFieldPath(workload, field);
    if (path && !named.includes(path)) warnings.add(`The unknown field ${path} has no effect.`);
  };
  try {
    await client.create(pods, pod, { dryRun: true, onWarning });
  } catch (cause) {
    if (!isApiError(cause, ...REJECTION_REASONS)) throw cause;
    const problem = findTemplateProblem(workload, revision, cause);
    if (problem !== undefined) throw new UserFacingError(`no pod can be created. ${problem}`, { cause });
    if (cause.reason === 'forbidden') {
      if (isDeniedToUser(cause.message)) return undefined;
      const found = judgeForbiddenPod(cause.message, skipped);
      return { ...found, warnings: [...warnings, ...found.warnings] };
    }
  }
  return { blockers: [], warnings: [...warnings] };
}

/** The API server has validated a Deployment's template, but admission sees only its pods. */
export async function dryRunDeploymentPod(
  client: KubernetesClient,
  { metadata: { name, namespace }, spec: { template } }: Deployment,
  skipped: readonly SkippedObject[],
): Promise<Findings> {
  const { labels, annotations } = template.metadata ?? {};
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid: NEW_UID, controller: true }];
  const metadata = { name: '', generateName: `${name}-`, namespace, labels, annotations, ownerReferences };
  try {
    await client.create(pods, { apiVersion: 'v1', kind: 'Pod', metadata, spec: template.spec }, { dryRun: true });
  } catch (error) {
    if (!isApiError(error, ...REJECTION_REASONS)) throw error;
    if (error.reason !== 'notFound' && error.reason !== 'alreadyExists')
      return judgeForbiddenPod(error.message, skipped);
  }
  return { blockers: [], warnings: [] };
}
