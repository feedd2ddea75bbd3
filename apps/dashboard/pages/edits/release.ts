/** `holdfast rollback release/<name>` for the page. What needs one of that command's flags is left to the CLI. */

import { revisionTemplateOf } from '../../../../core/config-maps/template.ts';
import { UserFacingError } from '../../../../core/errors.ts';
import { holdfastCommand } from '../../../../core/rollout/command-text.ts';
import { truncateList } from '../../../../core/util/truncate.ts';
import type { GameWorkload } from '../../../../crds/game-workload.ts';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import { OperationError } from '../../../client/errors.ts';
import { applyRollback, prepareRollback } from '../../../client/release/rollback.ts';
import {
  describeMatchWaits,
  type MemberReturn,
  needsEdit,
  type RollbackPlan,
} from '../../../client/release/rollback-plan.ts';
import { type Comparison, readTemplateDiff } from '../../../client/revisions/template-diff.ts';
import type { TargetKey } from '../../protocol/pages.ts';
import { type EditOptions, toSentences } from './check.ts';

const MAX_NAMED = 3;

const REMEDIES: Partial<Record<OperationError['reason'], [advice: string, flag: string]>> = {
  MembersInOtherCluster: ['The dashboard reads only this cluster, so run', '--cluster-context <cluster>=<context>'],
  ManagedByGitOps: ['Revert the commit, or suspend the sync and run', '--gitops-suspended'],
  RollbackRefused: ['To go on without a member, run', '--exclude <kind>/<name>'],
};

/** Returns the message of its success. */
export async function rollBackRelease(
  client: KubernetesClient,
  { kind, namespace, name }: TargetKey,
  { check, dryRun, reason }: EditOptions,
): Promise<string> {
  const commandWith = (...flags: string[]): string =>
    holdfastCommand('rollback', { kind, metadata: { namespace, name } }, ...flags);
  const scope = { exclude: [], isGitOpsSuspended: false, remotes: new Map() };
  const plan = await prepareRollback(client, { namespace, name }, scope).catch((cause: unknown) => {
    const remedy = cause instanceof OperationError && REMEDIES[cause.reason];
    if (!remedy) throw cause;
    throw new UserFacingError(`${toSentences(cause.message)} ${remedy[0]} \`${commandWith(remedy[1])}\``, { cause });
  });
  const { release, from, to, warnings } = plan;
  const edits = plan.members
    .filter((each) => needsEdit(plan, each))
    .map((each) => ({ id: each.member.id, change: toComparison(each) }));
  const example = edits.find(({ change }) => change !== undefined);
  check(release, {
    basis: [from, to, edits.map(({ id, change }) => [id, change?.from, change?.to])],
    now: `version ${release.spec.version}`,
    facts: [
      { label: 'From', value: `version ${from}` },
      { label: 'To', value: `version ${to}` },
      ...(example ? [{ label: 'Diff of', value: example.id }] : []),
    ],
    effects: describeEffects(plan),
    diff: example?.change && (await readTemplateDiff(client, example.change)),
    warnings,
    command: commandWith(),
  });
  const conflicts = dryRun ? [] : await applyRollback(client, plan, reason);
  return toSentences(`The Release and its members are set back to version ${to}`, ...conflicts);
}

function toComparison({ object, template }: MemberReturn): Comparison | undefined {
  if (template === undefined || object.kind === 'ComputeNode') return undefined;
  return {
    workload: object,
    from: revisionTemplateOf(object as GameWorkload),
    to: template,
  };
}

function describeEffects(plan: RollbackPlan): string[] {
  const { spec, status } = plan.release;
  const stages = [...Map.groupBy(plan.members, ({ stage }) => spec.stages[stage])].map(([stage, all]) => {
    const restarted = all.filter(({ pods }) => pods > 0);
    const place = stage === undefined ? 'Outside the stages' : `Stage ${stage.name}`;
    if (restarted.length === 0) return `${place}: no pod changes.`;
    const pods = restarted.reduce((sum, each) => sum + each.pods, 0);
    const names = truncateList(restarted, MAX_NAMED, ({ member }) => member.id);
    return `${place}: ${pods} ${pods === 1 ? 'pod goes' : 'pods go'} back, in ${names}.`;
  });
  return [
    "The members go back in this order, without the stages' hooks, pauses and windows.",
    ...stages,
    ...describeMatchWaits(plan),
    ...(status?.freeze ? ['The Release is frozen, so nothing goes back until you unfreeze it.'] : []),
  ];
}
