/** Chooses where an audit is read: by the controller, for Commands, or directly in Temporal. */
import type { AuditEntry, AuditPage } from '../../../core/audit/entry.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { readAudit } from '../../../workers/audit/read.ts';
import type { AuditScope } from '../../../workers/audit/scope.ts';
import { createAuditSource } from '../../../workers/audit/temporal-source.ts';
import type { AuditRange, RunSelection } from '../../../workers/audit/types.ts';
import { requestAuditPage } from '../../client/commands/audit.ts';
import { findOtherCluster } from '../../client/commands/other-cluster.ts';
import { NO_TEMPORAL_ADDRESS, requireTemporal, type TemporalOrError } from '../../client/connections.ts';
import { hasKubeconfig, withCluster } from '../cluster.ts';
import { CHECK_SETTINGS, type PathFlags } from '../command-path.ts';
import { optionalTemporalConnector, temporalConnector } from '../temporal.ts';

export interface Selection {
  flags: PathFlags;
  scope: AuditScope;
  runs: RunSelection;
  range: AuditRange;
}

type Use = (entries: AsyncIterable<AuditEntry>, retention: AuditPage['retention']) => Promise<void>;

export async function withAudit(selection: Selection, use: Use): Promise<void> {
  const { flags, scope, runs, range } = selection;
  const { namespace, ...subject } = scope;
  const { via, temporalAddress, temporalNamespace } = flags;
  if (via === 'kubernetes' && namespace === undefined)
    throw new UserFacingError(
      '-A cannot be used with --via kubernetes, because a Command reads only its own namespace',
      { exitCode: 2 },
    );
  const target = { ...flags, mayNotDescribeNamespace: true };
  const isDirect =
    via === undefined
      ? (temporalAddress ?? temporalNamespace) !== undefined || !(await hasKubeconfig(flags))
      : via === 'temporal';
  if (isDirect || namespace === undefined)
    return await temporalConnector(target)((temporal) => readTemporal(selection, temporal, use));
  const [since, until] = [range.sinceMs, range.untilMs].map((ms) =>
    ms === undefined ? ms : new Date(ms).toISOString(),
  );
  await withCluster({ ...flags, namespace }, async (client) => {
    const request = (after: string | undefined): Promise<AuditPage> =>
      requestAuditPage(client, namespace, { ...subject, since, until, after, summary: runs.isSummary });
    const first = await request(range.after).catch((error: unknown) => {
      if (via !== undefined || !(error instanceof UserFacingError)) throw error;
      return error;
    });
    if (!(first instanceof Error)) return await use(followPages(first, request), first.retention);
    // Whoever reaches Temporal needs neither the namespace nor a controller.
    await optionalTemporalConnector(target)((temporal) => {
      if (typeof temporal === 'string')
        throw new UserFacingError(`${first.message}\nTemporal cannot be read directly either: ${temporal}`, {
          cause: first,
        });
      process.stderr.write(`${first.message}\nReading Temporal directly, as with --via temporal.\n`);
      return readTemporal(selection, temporal, use);
    });
  });
}

async function* followPages(
  first: AuditPage,
  request: (after: string) => Promise<AuditPage>,
): AsyncGenerator<AuditEntry> {
  for (let page = first; ; page = await request(page.next)) {
    yield* page.entries;
    if (page.next === undefined) return;
  }
}

async function readTemporal({ flags, runs, range }: Selection, connected: TemporalOrError, use: Use): Promise<void> {
  if (connected === NO_TEMPORAL_ADDRESS)
    throw new UserFacingError(
      `${connected}: with -A, with --via temporal or without a kubeconfig, the audit needs a route to Temporal`,
    );
  const temporal = requireTemporal(connected);
  const mismatch =
    (await hasKubeconfig(flags)) && (await withCluster(flags, (client) => findOtherCluster(client, temporal)));
  if (mismatch) throw new UserFacingError(`${mismatch}: ${CHECK_SETTINGS}`);
  const source = createAuditSource(temporal);
  await use(readAudit(source, runs, range), await source.readRetention());
}
