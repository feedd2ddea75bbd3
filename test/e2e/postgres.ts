/** A PostgreSQL database for the pods of real nodes. */
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { buildBinaries } from '../../devstack/build.ts';
import { findPorts } from '../../devstack/ports.ts';
import { describePostgres, POSTGRES_USER } from '../../devstack/postgres.ts';
import { ServerProcess } from '../../devstack/process.ts';
import { CONTROL_PLANE_IP } from '../../devstack/real-nodes/addresses.ts';
import { run } from '../../devstack/run.ts';
import type { Devstack } from '../../devstack/stack.ts';
import { startWatchdog } from '../../devstack/watchdog.ts';

/** With the characters that a shell, YAML or a URL would take for something else. */
const PASSWORD = 'p"a$s\\:@/#&?=%w+ord';

/** As from a database operator: the user owns one database, and may create no other. `login` is the data of a Secret. */
export async function startDatabase(stack: Devstack) {
  const { postgres } = await buildBinaries(['postgres'], () => {});
  const { port } = await findPorts(['port']);
  const logPath = join(stack.dir, 'postgres.log');
  const watchdog = startWatchdog();
  const spec = { ...describePostgres(stack.dir, postgres, port), name: 'postgres', logPath };
  const server = new ServerProcess(spec, watchdog, () => {});
  await server.start();
  const rules = join(stack.dir, 'postgres', 'pg_hba.conf');
  writeFileSync(rules, `host all app all scram-sha-256\n${readFileSync(rules, 'utf8')}`);
  const statements = [
    `CREATE USER app PASSWORD '${PASSWORD}'`,
    'CREATE DATABASE app OWNER app',
    'SELECT pg_reload_conf()',
  ];
  await run(join(dirname(realpathSync(postgres)), 'psql'), [
    `postgres://${POSTGRES_USER}@127.0.0.1:${port}/postgres`,
    ...statements.map((statement) => `--command=${statement}`),
  ]);
  await stack.realCluster().sockets.exposeToNamespace(port);
  return {
    login: { host: CONTROL_PLANE_IP, port: String(port), dbname: 'app', user: 'app', password: PASSWORD },
    stop: () => server.stop(1000).finally(() => watchdog.close()),
  };
}
