/** What must be finished before Holdfast is uninstalled, and what stays afterwards. */

import { isDraining } from '../../../core/admission/drains.ts';
import { isRemovalRun } from '../../../core/admission/removal-run.ts';
import { isClaimed } from '../../../core/claims/claim.ts';
import { DELETE_PROTECTION_LABEL } from '../../../core/compute-node/names.ts';
import { hasConfig, isConfigChanging } from '../../../core/config-maps/template.ts';
import { hasFinalizer } from '../../../core/deletion/finalizer.ts';
import { hasCanaryAnnotation } from '../../../core/deployment/forms.ts';
import { HASH_LABEL } from '../../../core/deployment/replica-sets.ts';
import { isCompleted, readRecord } from '../../../core/deployment/rollout-record.ts';
import { pinOf } from '../../../core/deployment/traffic/selectors.ts';
import { readDeploymentWaiting } from '../../../core/deployment/waiting.ts';
import { guardNameOf } from '../../../core/guards/select.ts';
import {
  ALLOCATION_API_SECRETS,
  ALLOCATOR_LEASE_NAMESPACE,
  ALLOCATOR_SECRETS,
  limitedClientSecretOf,
} from '../../../core/installation/allocator.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { isAborted } from '../../../core/reasons.ts';
import { describeLock, lockOf } from '../../../core/restic/claim-lock.ts';
import { boundCommand } from '../../../core/rollout/command-text.ts';
import { hasOpenRollout } from '../../../core/rollout/release-gate.ts';
import { isSelectorUnowned, managedFieldsOf } from '../../../core/util/managed-fields.ts';
import { controllerOf } from '../../../core/util/ownership.ts';
import { LIVE_CONFIG_MAPS_ANNOTATION } from '../../../core/well-known-keys.ts';
import { FIELD_MANAGER, STATE_LABEL } from '../../../crds/api.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { DEPLOYMENT_LABEL, type DisruptionBudget, type Service } from '../../../crds/gateway.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import {
  computeBackupRepositories,
  computeBackupSchedules,
  computeNodeBackups,
  computeNodes,
  deployments,
  FINALIZED_TYPES,
  gameDeployments,
  gameStatefulSets,
  hookRuns,
  nodes,
  persistentVolumeClaims,
  playerGuards,
  podDisruptionBudgets,
  pods,
  type ResourceType,
  releases,
  secrets,
  services,
} from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type CheckResult, type Finding, listSome, orOk, problem, runChecks, warning } from './findings.ts';
import { findProtectedNamespaces } from './host-ports.ts';
import { findLeftoverDisks } from './leftover-disks.ts';
import { argsOf, builtIn, ignoreForbidden, listAll, typeOf } from './resources.ts';
import { evictionWebhookOf, readConfiguration } from './webhook.ts';

const CAUTIONS: Readonly<Record<string, string>> = {
  CustomResourceDefinition: ' That deletes all workloads and their pods.',
  Namespace: ' That also deletes everything else in it, such as Temporal.',
};

/** What the chart's pods, Jobs and hooks create in its namespace. Helm does not delete these. */
const UNMANAGED: [ResourceType, string][] = [
  [persistentVolumeClaims, 'data-holdfast-temporal-0'],
  [secrets, 'holdfast-temporal-ca'],
  [secrets, 'holdfast-temporal-server'],
  [secrets, 'holdfast-temporal-client'],
  [secrets, 'holdfast-admission-kept'],
  ...[ALLOCATOR_SECRETS, ALLOCATION_API_SECRETS]
    .flatMap(Object.values)
    .map((name): [ResourceType, string] => [secrets, name]),
];

/** `context.expected` must cover all features, because the chart also keeps objects of those that were turned off. */
export const checkBeforeUninstall = (context: DoctorContext): Promise<CheckResult[]> =>
  runChecks({
    rollouts: () => findOpenRollouts(context),
    releases: () => findOpenReleases(context),
    deployments: () => findManagedDeployments(context),
    services: () => findManagedServices(context),
    budgets: () => findNarrowedBudgets(context),
    vms: () => findVms(context),
    backups: () => findOpenBackups(context),
    disks: () => findLeftoverDisks(context),
    drains: () => findWaitingDrains(context),
    deletions: () => findWaitingDeletions(context),
    guards: () => findGuards(context),
    'host-ports': () => findProtectedNamespaces(context),
    leftovers: () => findLeftovers(context),
  });

const isRollingOut = ({ status }: GameWorkload): boolean =>
  hasOpenRollout(status) ||
  status?.conditions?.some(({ type, reason }) => type === 'Ready' && reason === 'RolloutInProgress') === true;

async function findOpenRollouts({ client }: DoctorContext): Promise<Finding[]> {
  const games = [...(await listAll(client, gameDeployments)), ...(await listAll(client, gameStatefulSets))];
  const plain = (await listAll(client, deployments)).filter((deployment) => readRecord(deployment) !== undefined);
  const findings = [...games.filter(isRollingOut), ...plain].map((workload) => {
    const target = argsOf(workload);
    if (workload.kind === 'Deployment' && isCompleted(readRecord(workload)))
      return problem(`${target} is finishing its rollout`, `Wait for \`holdfast status ${target}\`.`);
    const has = (wanted: string): boolean =>
      workload.status?.conditions?.some(({ reason }) => reason === wanted) === true;
    const position =
      workload.kind === 'Deployment'
        ? readDeploymentWaiting(workload).commands
        : { revision: workload.status?.updateRevision, step: workload.status?.currentStepIndex };
    // `promote` does not end the wait for a Release.
    const command = boundCommand(has('PausedByRelease') ? 'skip' : 'promote', workload, position);
    const finish = isAborted(workload.status) ? 'Run' : `Let it finish, or run \`${command}\` or`;
    return problem(`${target} has an open rollout`, `${finish} \`holdfast rollback ${target}\`.`);
  });
  return [...orOk([...findings, ...findConfigChanges(games)], 'No rollout is open'), ...findConfigCopies(games)];
}

const findConfigChanges = (games: GameWorkload[]): Finding[] =>
  games
    .filter((workload) => isConfigChanging(workload) && !isRollingOut(workload))
    .map(argsOf)
    .map((target) => problem(`${target} may be about to start a rollout`, `Wait for \`holdfast status ${target}\`.`));

function findConfigCopies(games: GameWorkload[]): Finding[] {
  const names = games.filter(hasConfig).map(argsOf);
  if (names.length === 0) return [];
  const message = `Without Holdfast, no edit of a versioned ConfigMap reaches the pods of ${listSome(names)}`;
  return [
    warning(
      message,
      `If they are to keep running, first remove spec.config and annotate them with ${LIVE_CONFIG_MAPS_ANNOTATION}=*, which needs new pods.`,
    ),
  ];
}

async function findOpenReleases({ client }: DoctorContext): Promise<Finding[]> {
  const findings = (await listAll(client, releases))
    .filter(({ spec, status }) => status?.phase !== 'Completed' || status.version !== spec.version)
    .map((release) => {
      const target = argsOf(release);
      const { spec, status = {} } = release;
      const promote = boundCommand('promote', release, { revision: spec.version, stage: status.currentStage });
      const finish = status.abort ? 'Release a new version, or run' : `Let it finish, or run \`${promote}\` or`;
      return problem(`${target} has not completed`, `${finish} \`kubectl delete ${target}\`.`);
    });
  return orOk(findings, 'No Release is open');
}

async function findManagedDeployments({ client, installation }: DoctorContext): Promise<Finding[]> {
  const findings = (await listAll(client, deployments)).filter(hasCanaryAnnotation).map((deployment) => {
    const target = argsOf(deployment);
    const fix = `Between rollouts, run \`kubectl annotate ${target} holdfast.dev/canary-\`.`;
    return problem(`${target} is opted in`, fix);
  });
  if (installation.features.deployments === 'replace') {
    const fix = 'Switch back to the native controller: see docs/guides/deployments.md#switch-back.';
    findings.unshift(problem('Holdfast replaces the native controller, so no Deployment would be reconciled', fix));
  }
  return orOk(findings, 'No Deployment is opted in');
}

const WIDEN = 'Let its rollout end. Without the controller, see docs/guides/deployments.md#opt-out-without-holdfast.';

function checkService(service: Service): Finding[] {
  const target = argsOf(service);
  if (pinOf(service) !== undefined)
    return [problem(`${target} selects only one revision, and would lose its endpoints in the next rollout`, WIDEN)];
  if (!isSelectorUnowned(managedFieldsOf(service), FIELD_MANAGER)) return [];
  const fix = `Put the selector in its manifest, and remove the label ${DEPLOYMENT_LABEL} once its Deployment has opted out.`;
  return [warning(`${target} gets its selector from Holdfast`, fix)];
}

async function findManagedServices({ client }: DoctorContext): Promise<Finding[]> {
  const { items } = await client.list(services, { labelSelector: DEPLOYMENT_LABEL });
  return orOk(items.flatMap(checkService), 'Holdfast sets the selector of no Service');
}

async function findNarrowedBudgets({ client }: DoctorContext): Promise<Finding[]> {
  const { items } = await client.list(podDisruptionBudgets, { labelSelector: DEPLOYMENT_LABEL });
  const findings = (items as DisruptionBudget[])
    .filter(({ spec }) => spec?.selector?.matchLabels?.[HASH_LABEL] !== undefined)
    .map((budget) =>
      problem(`${argsOf(budget)} selects only one revision, and would protect no pod after the next rollout`, WIDEN),
    );
  return orOk(findings, 'No PodDisruptionBudget is narrowed to one revision');
}

async function findVms({ client }: DoctorContext): Promise<Finding[]> {
  const sources = [
    ...(await listAll(client, computeBackupSchedules)),
    ...(await listAll(client, computeBackupRepositories)),
  ]
    .map(argsOf)
    .map((target) =>
      problem(
        `${target} exists, and keeps creating ComputeNodeBackups`,
        `Run \`kubectl delete ${target}\` before you delete those. The data stays in the bucket.`,
      ),
    );
  const backups = (await listAll(client, computeNodeBackups)).filter(({ spec }) => spec.claim === undefined);
  const findings = [...(await listAll(client, computeNodes)), ...backups].map((object) => {
    const target = argsOf(object);
    const isProtected =
      object.kind === computeNodes.kind && (object.metadata.labels?.[DELETE_PROTECTION_LABEL] ?? 'false') !== 'false';
    const unprotect = isProtected ? `\`kubectl label ${target} ${DELETE_PROTECTION_LABEL}-\` and ` : '';
    return problem(
      `${target} exists, and only the controller can complete its deletion`,
      `Save its data, then run ${unprotect}\`kubectl delete ${target}\`.`,
    );
  });
  return orOk(findings.length === 0 ? [] : [...sources, ...findings], 'There is no VM');
}

async function findOpenBackups({ client }: DoctorContext): Promise<Finding[]> {
  const findings = (await listAll(client, computeNodeBackups)).flatMap((backup) => {
    if (lockOf(backup))
      return problem(`Without Holdfast, ${argsOf(backup)} would lock nothing`, describeLock(backup).message);
    const isUnderWay =
      backup.spec.claim !== undefined && (backup.status?.transfer ?? backup.status?.hold) !== undefined;
    return isUnderWay
      ? problem(`${argsOf(backup)} is under way, and may have turned its game's saving off`, 'Wait until it has ended.')
      : [];
  });
  return orOk(findings, 'No claim is locked or being copied');
}

async function findWaitingDrains(context: DoctorContext): Promise<Finding[]> {
  const findings = (await listAll(context.client, hookRuns))
    .filter((run) => isRemovalRun(run) && ['Pending', 'Running'].includes(run.status?.phase ?? 'Pending'))
    .map((run) =>
      problem(
        `The removal of pod/${controllerOf(run)?.name} waits for ${argsOf(run)}, and would proceed without Holdfast`,
        guardNameOf(run) === undefined
          ? 'Wait until the hook has passed, or stop the drain.'
          : 'Wait until its players have left, or undo the update, the scale-in or the drain.',
      ),
    );
  const matches = (await findAwaitedMatches(context).catch(ignoreForbidden)) ?? [];
  return orOk([...findings, ...matches], 'No drain waits for a hook');
}

async function findWaitingDeletions({ client }: DoctorContext): Promise<Finding[]> {
  const objects = (await Promise.all(FINALIZED_TYPES.map((type) => listAll(client, type)))).flat();
  const findings = objects
    .filter((object) => isTerminating(object) && hasFinalizer(object))
    .map((object) =>
      problem(
        `${argsOf(object)} is deleted, and waits for servers that would be stopped without Holdfast`,
        'Wait until it is gone.',
      ),
    );
  return orOk(findings, 'No deletion waits for a server');
}

/** A drain that waits for a match has no HookRun. Only a warning, because a cordon alone does not show a drain. */
async function findAwaitedMatches(context: DoctorContext): Promise<Finding[]> {
  const { client } = context;
  if (evictionWebhookOf(await readConfiguration(context)) === undefined) return [];
  const draining = new Set((await client.list(nodes)).items.filter(isDraining).map(({ metadata }) => metadata.name));
  if (draining.size === 0) return [];
  const { items } = await client.list(pods, { labelSelector: STATE_LABEL });
  const held = items.filter((pod) => isClaimed(pod) && draining.has(pod.spec.nodeName ?? ''));
  if (held.length === 0) return [];
  const message = `Without Holdfast, a drain would end the matches on cordoned or marked nodes: ${listSome(held.map(argsOf))}`;
  return [warning(message, 'Wait until they have ended, or stop the drain.')];
}

/** Only a warning, because their webhooks and their budget go with the chart, and nothing else reads their labels. */
async function findGuards({ client }: DoctorContext): Promise<Finding[]> {
  const names = (await listAll(client, playerGuards)).map(argsOf);
  if (names.length === 0) return [];
  const message = `Without Holdfast, no update or drain waits for the players of ${listSome(names)}`;
  return [
    warning(
      message,
      'Delete the guards first, so that Holdfast takes its labels off their pods. That restarts nothing.',
    ),
  ];
}

async function findLeftovers({
  client,
  installation: { namespace, release },
  expected,
}: DoctorContext): Promise<Finding[]> {
  const found = await Promise.all([
    ...expected.map((object) => findObject(client, typeOf(object), object.metadata)),
    ...UNMANAGED.map(([type, name]) => findObject(client, type, { namespace, name }).catch(ignoreForbidden)),
    findObject(client, builtIn('', 'Namespace'), { name: ALLOCATOR_LEASE_NAMESPACE }).catch(ignoreForbidden),
  ]);
  const labelSelector = 'app.kubernetes.io/part-of=holdfast';
  const issued = (await client.list(secrets, { namespace, labelSelector }).catch(ignoreForbidden))?.items ?? [];
  found.push(...issued.filter(({ metadata }) => metadata.name.startsWith(limitedClientSecretOf(''))));
  const isKept = ({ kind, metadata }: KubernetesObject): boolean =>
    release === undefined ||
    kind === persistentVolumeClaims.kind ||
    metadata.annotations?.['helm.sh/resource-policy'] === 'keep' ||
    metadata.annotations?.['helm.sh/hook'] !== undefined ||
    metadata.labels?.['app.kubernetes.io/managed-by'] !== 'Helm';
  const kept = found.filter((object) => object !== undefined).filter(isKept);
  const cause = release === undefined ? 'Stopping the controller' : 'helm uninstall';
  const findings = [...Map.groupBy(kept, ({ kind = '' }) => kind)].map(([kind, objects]) => {
    const names = objects.map(({ metadata }) => metadata.name);
    const scope = objects[0]?.metadata.namespace === undefined ? '' : ` -n ${objects[0].metadata.namespace}`;
    const caution = CAUTIONS[kind] ?? '';
    return warning(
      `${cause} leaves ${kind} ${names.join(', ')}`,
      `If nothing needs them afterwards, run \`kubectl delete ${kind.toLowerCase()} ${names.join(' ')}${scope}\`.${caution}`,
    );
  });
  return orOk(findings, 'Nothing stays behind');
}
