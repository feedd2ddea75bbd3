/** `holdfast rollback --with-worlds` for the page. */
import { holdfastCommand } from '../../../../core/rollout/command-text.ts';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import { readExisting } from '../../../client/compute-node/read.ts';
import { typeOf } from '../../../client/kinds.ts';
import {
  CONSEQUENCE,
  identifyPlan,
  listWorldRows,
  NO_WORLDS,
  planWorldsRollback,
  startWorldsRollback,
  WORLD_HEADINGS,
  type WorldsKey,
} from '../../../client/worlds/rollback.ts';
import { type EditOptions, toSentences } from './check.ts';

export async function rollBackWithWorlds(
  client: KubernetesClient,
  key: WorldsKey,
  { check, dryRun, reason }: EditOptions,
): Promise<string> {
  const [object, plan] = await Promise.all([
    readExisting(client, typeOf(key.kind), key),
    planWorldsRollback(client, key, { reason }),
  ]);
  const { target, effects, nextStep } = plan;
  const rows = listWorldRows(plan, Date.now());
  check(object, {
    basis: identifyPlan(plan),
    now: `the rollback leads to revision ${target}, and restores ${rows.map(([claim]) => claim).join(', ') || 'nothing'}`,
    facts: [{ label: 'To', value: target }],
    table: rows.length > 0 ? { headings: WORLD_HEADINGS, rows } : undefined,
    effects: [rows.length > 0 ? CONSEQUENCE : NO_WORLDS, ...effects, ...(nextStep ? [`Afterwards: ${nextStep}`] : [])],
    warnings: plan.warnings,
    command: holdfastCommand('rollback', { kind: key.kind, metadata: key }, '--with-worlds', `--to-revision ${target}`),
  });
  if (dryRun) return '';
  const { warnings } = await startWorldsRollback(client, key, { reason }, identifyPlan(plan));
  return [toSentences(`The rollback to revision ${target} has begun`, ...warnings), nextStep ?? []].flat().join(' ');
}
