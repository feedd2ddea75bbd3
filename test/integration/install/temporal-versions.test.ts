import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { TEMPORAL_VERSIONS } from '../../../tools/devstack/binaries.ts';
import { downloadGoModule } from '../../../tools/devstack/go-modules.ts';
import { go } from '../../../tools/devstack/prerequisites.ts';
import { run } from '../../../tools/devstack/run.ts';
import { ROOT } from '../../support/commands.ts';
import { describeWith } from '../../support/prerequisites.ts';

/** The server in CLI 1.7.0, which was the trial Temporal up to Holdfast 0.9.0. */
const FIRST_TRIAL_SERVER = 'v1.31.0';

test('the chart, Compose and the manual name the production Temporal that the devstack compiles', async () => {
  const search = ['grep', '-ohE', 'temporalio/(server|admin-tools|ui):[0-9.]*[0-9]', '--', 'deploy', 'docs', '*.yml'];
  const images = new Set((await run('git', search, { cwd: ROOT })).trim().split('\n'));
  const { server, ui } = TEMPORAL_VERSIONS;
  expect(images).toEqual(
    new Set([`temporalio/server:${server}`, `temporalio/admin-tools:${server}`, `temporalio/ui:${ui}`]),
  );
});

async function findServerVersion(cliVersion: string): Promise<string> {
  const cli = await downloadGoModule(`github.com/temporalio/cli@v${cliVersion}`, tmpdir());
  return /go\.temporal\.io\/server (\S+)/.exec(readFileSync(join(cli, 'go.mod'), 'utf8'))![1]!;
}

/** What this version of the server creates in a new SQLite file. */
async function readTables(version: string): Promise<string[]> {
  const server = await downloadGoModule(`go.temporal.io/server@${version}`, tmpdir());
  return ['temporal', 'visibility'].map((store) =>
    readFileSync(join(server, 'schema/sqlite/v3', store, 'schema.sql'), 'utf8'),
  );
}

describeWith([go("Temporal's sources")], 'the trial Temporal', () => {
  // The server never migrates its file. If this fails, keep the tag, or add a migration to the chart.
  test('expects the tables that the volumes of earlier releases have', async () => {
    const { tag } = parse(readFileSync(join(ROOT, 'deploy/chart/values.yaml'), 'utf8')).trialTemporal.image;
    expect(await readTables(await findServerVersion(tag))).toEqual(await readTables(FIRST_TRIAL_SERVER));
  });
});
