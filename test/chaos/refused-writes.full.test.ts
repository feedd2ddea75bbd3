/** Temporal's database answers reads and refuses writes. */

import { readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { readMetrics } from '../../tools/devstack/metrics.ts';
import { POSTGRES_USER } from '../../tools/devstack/postgres.ts';
import { run } from '../../tools/devstack/run.ts';
import type { Devstack } from '../../tools/devstack/stack.ts';
import { POSTGRES_PREREQUISITE } from '../../tools/devstack/temporal-postgres.ts';
import { gameDeployment, Installation } from '../integration/workers/installation.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';

const CAUSE = 'Temporal is running, but its database';
const WORKLOADS = ['gamedeployment/match', 'gamedeployment/lobby', 'gamestatefulset/ranks'];

type SetRefusing = (stack: Devstack, isRefusing: boolean) => Promise<unknown>;

function sql({ dir, binaries }: Devstack, ...statements: string[]): Promise<string> {
  const port = readFileSync(join(dir, 'postgres', 'postmaster.pid'), 'utf8').split('\n')[3];
  const target = ['--host=127.0.0.1', `--port=${port}`, `--username=${POSTGRES_USER}`, '--dbname=temporal'];
  const commands = statements.map((statement) => `--command=${statement}`);
  return run(join(dirname(realpathSync(binaries.postgres)), 'psql'), [...target, '--set=ON_ERROR_STOP=1', ...commands]);
}

const limitFileSize: SetRefusing = (stack, isRefusing) =>
  run('prlimit', [`--pid=${stack.process('temporal').pid}`, `--fsize=${isRefusing ? 0 : 'unlimited'}:`]);

const setReadOnly: SetRefusing = (stack, isRefusing) =>
  sql(stack, `ALTER SYSTEM SET default_transaction_read_only = ${isRefusing}`, 'SELECT pg_reload_conf()');

/** On a full volume, a table cannot grow, but updates still find room in its pages. */
const refuseGrowth: SetRefusing = (stack, isRefusing) =>
  isRefusing
    ? sql(
        stack,
        "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END'",
        'CREATE TRIGGER refuse BEFORE INSERT ON history_node EXECUTE FUNCTION refuse()',
      )
    : sql(stack, 'DROP FUNCTION refuse CASCADE');

async function createWorkloads(installation: Installation): Promise<void> {
  const match = gameDeployment('match', 'game:1', { type: 'RollingUpdate' });
  const ranks = gameDeployment('ranks', 'game:1');
  const items = [
    { ...match, spec: { ...match.spec, fleet: { maxPods: 20 } } },
    gameDeployment('lobby', 'game:1'),
    { ...ranks, kind: 'GameStatefulSet', spec: { ...ranks.spec, serviceName: 'ranks' } },
  ];
  await installation.kubectl(['apply', '-f', '-'], { apiVersion: 'v1', kind: 'List', items });
  await installation.kubectl(['wait', ...WORKLOADS, '--for=condition=Ready', '--timeout=10m']);
  await installation.kubectl(['wait', ...WORKLOADS, '--for=jsonpath={.status.moving}=false', '--timeout=10m']);
}

async function waitForPods(installation: Installation, count: number): Promise<void> {
  const list = async (): Promise<Pod[]> => JSON.parse(await installation.kubectl(['get', 'pods', '-o=json'])).items;
  await eventually(`${count} pods exist`, list, { until: ({ length }) => length === count });
}

async function expectOutage(postgres: boolean, setRefusing: SetRefusing): Promise<void> {
  const installation = await Installation.open({ postgres });
  onTestFinished(() => installation.close());
  expect(await installation.holdfast(['install'])).toMatchObject({ code: 0 });
  const env = { HOLDFAST_OUTAGE_AFTER_SECONDS: '10' };
  let controller = await installation.controller(env);
  onTestFinished(async () => void (await controller.stop()));
  onTestFailed(() => console.log(controller.tail(60)));
  const read = async (path: string): Promise<string> => (await fetch(`${controller.url}${path}`)).text();
  const loseAllPods = async (): Promise<void> => {
    await installation.kubectl(['delete', 'pods', '--all', '--force', '--wait=false']);
    await waitForPods(installation, 9);
    await expect.poll(() => read('/readyz')).toContain(CAUSE);
    expect(await readMetrics(installation.stack, controller.url)).toContain('\nholdfast_temporal_database_failing 1\n');
    expect(controller.tail(200)).toContain(CAUSE);
    await expect.poll(async () => (await installation.holdfast(['doctor'])).stdout).toMatch(/leader .*its database/);
  };
  await createWorkloads(installation);

  await setRefusing(installation.stack, true);
  await loseAllPods();
  await expect.poll(() => controller.tail(200)).toMatch(/Failed to signalWithStart Workflow: \d+ [A-Z_]+: /);

  await controller.stop();
  controller = await installation.spawnController(env);
  await loseAllPods();

  await setRefusing(installation.stack, false);
  await controller.whenReady();
  expect(await readMetrics(installation.stack, controller.url)).toContain('\nholdfast_temporal_database_failing 0\n');
  // Only a workflow scales in.
  await installation.kubectl(['scale', ...WORKLOADS, '--replicas=2']);
  await waitForPods(installation, 6);
  await expect.poll(() => installation.kubectl(['get', ...WORKLOADS, '-o=json'])).not.toContain('OutageMode');
}

test('SQLite that cannot write is an outage', () => expectOutage(false, limitFileSize));

describeWith([POSTGRES_PREREQUISITE], 'PostgreSQL', () => {
  test.each([
    ['is read-only', setReadOnly],
    ['is full', refuseGrowth],
  ])('that %s is an outage', (_title, setRefusing) => expectOutage(true, setRefusing));
});
