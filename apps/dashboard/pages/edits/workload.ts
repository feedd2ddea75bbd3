/** `holdfast rollback` and `holdfast restart` for the page. Each returns the message of its success. */

import { hasConfig, revisionTemplateOf } from '../../../../core/config-maps/template.ts';
import { holdfastCommand } from '../../../../core/rollout/command-text.ts';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import { exemptClaims } from '../../../client/claims/describe.ts';
import { isUnsettled } from '../../../client/config-maps/live.ts';
import { findMembership } from '../../../client/release/membership.ts';
import { rollBack } from '../../../client/revisions/rollback.ts';
import { warnAboutGitOps } from '../../../client/workload/gitops.ts';
import { restartWorkload } from '../../../client/workload/restart.ts';
import type { HistoryEntry, WorkloadKey, WorkloadView } from '../../../client/workload/view.ts';
import { describeRevision, describeSpec } from '../workload/spec-text.ts';
import { type EditOptions, toSentences } from './check.ts';

const ONLY_THE_SPEC = 'All pods already run this revision, so only the spec changes.';

const runsOnly = (entries: HistoryEntry[], target: HistoryEntry): boolean =>
  target.pods > 0 && entries.every((each) => each === target || (each.pods === 0 && !each.claimed));

/** A rollback reads the ConfigMaps itself, so it can be ahead of the status. */
const describeOrigin = (workload: WorkloadView, update: HistoryEntry | undefined): string =>
  describeSpec(
    hasConfig(workload) ? { ...workload, status: { ...workload.status, updateRevision: update?.name } } : workload,
  );

function warnAboutRelease(workload: WorkloadView): string[] {
  const { name, deleted } = findMembership(workload) ?? {};
  if (name === undefined || deleted) return [];
  return [
    `Release ${name} halts when one member goes back. To take the version back everywhere, roll back that Release.`,
  ];
}

export async function rollBackWorkload(
  client: KubernetesClient,
  key: WorkloadKey,
  toRevision: string | undefined,
  { check, dryRun, reason }: EditOptions,
): Promise<string> {
  const { target, warnings } = await rollBack(client, key, {
    toRevision,
    reason,
    dryRun,
    beforeWrite: ({ history: { workload, stable, update, entries }, target, effects, notes, diff, warnings }) =>
      check(workload, {
        // The stable revision decides whether steps run.
        basis: [revisionTemplateOf(workload), target.template, stable?.name],
        now: describeOrigin(workload, update),
        facts: [
          { label: 'From', value: describeOrigin(workload, update) },
          { label: 'To', value: describeRevision(`revision ${target.number}, ${target.name}`, target.template) },
          ...(target.changeCause ? [{ label: 'Change cause', value: target.changeCause }] : []),
        ],
        effects: [...(target.name === stable?.name && runsOnly(entries, target) ? [ONLY_THE_SPEC] : effects), ...notes],
        diff,
        warnings: [...new Set([...warnAboutRelease(workload), ...warnings, ...warnAboutGitOps(workload)])],
        command: holdfastCommand('rollback', workload, `--to-revision ${target.name}`),
      }),
  });
  return toSentences(`The spec has the template of revision ${target.name} again`, ...warnings);
}

export async function restartAll(
  client: KubernetesClient,
  key: WorkloadKey,
  { check, ...options }: EditOptions,
): Promise<string> {
  const checkWorkload = (workload: WorkloadView): void =>
    check(workload, {
      basis: [revisionTemplateOf(workload), isUnsettled(workload)],
      now: describeSpec(workload),
      facts: [{ label: 'Template', value: describeSpec(workload) }],
      effects: [
        'A rollout recreates all pods, also under an in-place strategy. Its steps, hooks and maxUnavailable apply.',
        ...exemptClaims(workload),
      ],
      warnings: [],
      command: holdfastCommand('restart', workload),
    });
  const { holds, warnings } = await restartWorkload(client, key, { ...options, check: checkWorkload });
  return toSentences('The template has a new restart time', ...holds, ...warnings);
}
