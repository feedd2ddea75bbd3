/** `holdfast rollback --with-worlds`. */
import { holdfastCommand } from '../../../core/rollout/command-text.ts';
import {
  CONSEQUENCE,
  identifyPlan,
  listWorldRows,
  NO_WORLDS,
  planWorldsRollback,
  startWorldsRollback,
  WORLD_HEADINGS,
  type WorldsKey,
  type WorldsRequest,
} from '../../client/worlds/rollback.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { confirm } from '../confirm.ts';
import { printWarnings } from '../output.ts';
import { formatTable } from '../table.ts';
import { readTimeoutMs } from '../timeout.ts';
import { DEFAULT_TIMEOUT, print, type WaitFlags, waitForBackups } from './follow.ts';

type Flags = NamespaceFlags & WaitFlags & WorldsRequest & { yes?: boolean; dryRun?: boolean };

export async function rollBackWithWorlds({ kind, name }: Omit<WorldsKey, 'namespace'>, flags: Flags): Promise<void> {
  const timeoutMs = readTimeoutMs(flags.timeout ?? DEFAULT_TIMEOUT);
  await withCluster(flags, async (client, namespace) => {
    const key = { kind, name, namespace };
    const shown = await planWorldsRollback(client, key, flags);
    const headings = WORLD_HEADINGS.map((each) => each.toUpperCase());
    const rows = listWorldRows(shown, Date.now());
    print(`${kind.toLowerCase()}/${name} ${flags.dryRun ? 'would roll' : 'rolls'} back to revision ${shown.target}.`);
    for (const effect of shown.effects) print(effect);
    print(rows.length === 0 ? NO_WORLDS : `\n${formatTable(headings, rows)}\n`);
    printWarnings(shown.warnings);
    if (flags.dryRun) return;
    if (!flags.yes && shown.restores.some(({ restore }) => !restore.metadata.uid))
      await confirm(CONSEQUENCE, 'Roll back?', 'roll back');
    const { plan, restores, warnings } = await startWorldsRollback(client, key, flags, identifyPlan(shown));
    printWarnings(warnings);
    for (const {
      restore: { metadata },
    } of plan.restores)
      print(`computenodebackup/${metadata.name} ${metadata.uid ? 'exists' : 'created'}`);
    if (plan.nextStep) print(`${plan.nextStep}\nThat is safe from now on.`);
    if (!flags.wait || restores.length === 0) return;
    const to = (revision = plan.target): string =>
      holdfastCommand('rollback', { kind, metadata: key }, '--with-worlds', `--to-revision ${revision}`);
    const [first] = await waitForBackups(client, restores, { timeoutMs, repeat: to() });
    const left = first?.status?.snapshot?.world?.server?.revision;
    if (left && left !== plan.target && kind !== 'PlayerGuard') print(`To undo it: ${to(left)}`);
    if (plan.nextStep) print(plan.nextStep);
  });
}
