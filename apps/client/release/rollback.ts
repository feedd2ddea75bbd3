/**
 * Undoes the version of a Release as a revert in Git would: it edits the members and `spec.version` with the user's
 * credentials. The controller then takes the members back in stages.
 */

import { isDeepStrictEqual } from 'node:util';
import pLimit from 'p-limit';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import type { MemberObject, ReleaseKey } from '../../../core/release/types.ts';
import type { RollbackRequest } from '../../../core/rollout/rollback-request.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { MEMBER_VERSION_ANNOTATION, RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { LOCAL_CLUSTER } from '../../../crds/release/constants.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import type { JsonPatchOperation } from '../../../kubernetes/patches.ts';
import { COMMAND_TARGETS } from '../../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../../kubernetes/retry-on-conflict.ts';
import { OperationError } from '../errors.ts';
import { removeChangeCause } from '../revisions/change-cause.ts';
import { requestRollback, toRollbackAnnotation } from '../revisions/rollback-request.ts';
import { releaseFields } from '../workload/release-fields.ts';
import { readMemberHistories } from './member-histories.ts';
import { readRelease } from './read.ts';
import {
  formatProblems,
  listClusters,
  type MemberReturn,
  needsEdit,
  type Problem,
  planRollback,
  type RollbackPlan,
  type RollbackScope,
  toRefusal,
} from './rollback-plan.ts';
import { chooseVersion, UNDONE_VERSION_ANNOTATION } from './rollback-version.ts';

export interface ReleaseRollbackOptions extends RollbackScope {
  /** The version to undo. */
  version?: string;
  /** The user's clients for other clusters, by name. The account in a kubeconfig Secret may not edit members. */
  remotes: ReadonlyMap<string, KubernetesClient>;
}

interface Edit {
  id: string;
  client: KubernetesClient;
  /** As the plan saw it. */
  object: MemberObject | Release;
  annotations: Record<string, string>;
  operations: JsonPatchOperation[];
}

const CONCURRENT_WRITES = 10;
/** The status writes of a running release compete with the edits. */
const MAX_ATTEMPTS = 10;

/** Plans the rollback, and tries each of its writes as a server-side dry run. @throws UserFacingError if any fails. */
export async function prepareRollback(
  client: KubernetesClient,
  key: ReleaseKey,
  options: ReleaseRollbackOptions,
): Promise<RollbackPlan> {
  const release = await readRelease(client, key);
  const choice = chooseVersion(release, options.version);
  const clients = new Map(options.remotes).set(LOCAL_CLUSTER, client);
  const clusters = listClusters(release).filter((name) => !options.exclude.includes(name));
  const missing = clusters.filter((name) => !clients.has(name));
  if (missing.length > 0)
    throw new OperationError(
      'MembersInOtherCluster',
      `release/${key.name} has members in other clusters (${missing.join(', ')}), and a rollback edits them with your own credentials`,
    );
  const histories = await Promise.all(
    clusters.map((name) => {
      const namespace = release.spec.clusters?.find((each) => each.name === name)?.namespace ?? key.namespace;
      return readMemberHistories(clients.get(name)!, name, { ...key, namespace }).catch((error: unknown) => {
        throw toRefusal(release, [{ id: `cluster ${name}`, cause: formatErrorLine(error) }]);
      });
    }),
  );
  const plan = planRollback(release, choice, histories.flat(), options);
  const { problems } = await writeAll(orderEdits(client, plan, {}).flat(), true);
  if (problems.length > 0) throw toRefusal(release, problems);
  return plan;
}

/** Returns warnings. @throws UserFacingError if a write fails. */
export async function applyRollback(client: KubernetesClient, plan: RollbackPlan, reason?: string): Promise<string[]> {
  const all: string[] = [];
  for (const edits of orderEdits(client, plan, await requestRollback(client, reason))) {
    const { problems, warnings } = await writeAll(edits, false);
    if (problems.length > 0)
      throw new UserFacingError(
        `The rollback of release/${plan.release.metadata.name} is incomplete. Run the same command again to finish it:\n${formatProblems(problems)}`,
      );
    all.push(...warnings);
  }
  return [...new Set(all)];
}

/**
 * Each group must succeed before the next. The edit of `spec.version` ends all admissions of the bad version in one
 * write. Only members that have the earlier annotation with a wrong template precede it, because it would admit them.
 */
function orderEdits(client: KubernetesClient, plan: RollbackPlan, request: RollbackRequest): Edit[][] {
  const { release, from, to } = plan;
  const toEdit = (each: MemberReturn): Edit => ({
    id: each.member.id,
    client: each.client,
    object: each.object,
    annotations: {
      [MEMBER_VERSION_ANNOTATION]: to,
      ...(each.revision && toRollbackAnnotation(request, each.object, each.revision, each.entries)),
    },
    operations: each.operations ?? [],
  });
  const version: Edit = {
    id: `release/${release.metadata.name}`,
    client,
    object: release,
    annotations: { [UNDONE_VERSION_ANNOTATION]: from },
    operations: [{ op: 'replace', path: '/spec/version', value: to }],
  };
  // An admitted member spreads the bad version until its edit. Those with pods to return show that this is a rollback.
  const admitted = new Set(release.status?.admitted?.map(({ member }) => member));
  const rank = ({ member, pods }: MemberReturn): number => (admitted.has(member.id) ? 0 : pods > 0 ? 1 : 2);
  const members = plan.members.filter((each) => needsEdit(plan, each)).sort((left, right) => rank(left) - rank(right));
  return [
    members.filter(({ member }) => member.version === to).map(toEdit),
    release.spec.version === to ? [] : [version],
    members.filter(({ member }) => member.version !== to).map(toEdit),
  ];
}

async function writeAll(edits: Edit[], dryRun: boolean): Promise<{ problems: Problem[]; warnings: string[] }> {
  const problems: Problem[] = [];
  const warnings = await pLimit(CONCURRENT_WRITES).map(edits, (edit) =>
    retryOnConflict(() => write(edit, dryRun), MAX_ATTEMPTS).catch((error: unknown) => {
      problems.push({ id: edit.id, cause: formatErrorLine(error) });
      return [];
    }),
  );
  return { problems, warnings: warnings.flat() };
}

/** What must be as the plan saw it. The generation would not do, because an autoscaler raises it. */
function plannedFields(object: KubernetesObject): unknown[] {
  const { uid, labels, annotations } = object.metadata;
  const { template, config, version } = fieldsOf(fieldsOf(object).spec);
  return [uid, labels?.[RELEASE_LABEL], annotations?.[MEMBER_VERSION_ANNOTATION], template, config, version];
}

async function write({ client, object, ...edit }: Edit, dryRun: boolean): Promise<string[]> {
  const type = COMMAND_TARGETS[object.kind];
  const before = await client.get(type, object.metadata);
  if (!isDeepStrictEqual(plannedFields(before), plannedFields(object)))
    throw new UserFacingError('it was modified concurrently');
  const { resourceVersion, annotations } = before.metadata;
  const operations: JsonPatchOperation[] = [
    { op: 'replace', path: '/metadata/resourceVersion', value: resourceVersion },
    { op: 'add', path: '/metadata/annotations', value: { ...annotations, ...edit.annotations } },
    ...edit.operations,
    ...(edit.operations.length > 0 ? removeChangeCause(before) : []),
  ];
  const after = await client.patch(type, object.metadata, { kind: 'json', operations }, { dryRun });
  return dryRun ? [] : await releaseFields(client, type, { before, after });
}
