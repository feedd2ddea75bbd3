/** npm run demo: runs one of `DEMOS` on a devstack. */

import { parseArgs } from 'node:util';
import { chosenKubernetesVersion } from '../binaries.ts';
import { findDownloadedPrograms } from '../downloads/sources.mjs';
import { abortOnInterrupt } from '../interruption.ts';
import { type Operator, type OperatorFlags, type OperatorOptions, withOperator } from '../operator.ts';
import { withVmOperator } from '../vm/operator.ts';
import { waitForEnter, withDashboard } from './dashboard.ts';
import { runDeploymentDemo } from './deployment.ts';
import { runEmptyCluster } from './empty-cluster.ts';
import type { DemoOperator } from './environment.ts';
import { runFirstCanaryDemo } from './first-canary.ts';
import { runFleetDemo, withArenaOperator } from './fleet.ts';
import { runGameDemo, withDdnetOperator } from './game.ts';
import { runMigrationDemo } from './migration.ts';
import { runRecoveryDemo } from './recovery.ts';
import { runReleaseDemo } from './release/scenario.ts';
import { runTrafficDemo, withShopOperator } from './traffic.ts';
import { runVmDemo } from './vm.ts';
import { runWorldDemo, withBackupOperator } from './world.ts';

const HELP = `Usage: npm run demo -- [deployment | traffic | release | fleet | game | world | vm | migration | recovery] [options]

Starts a real API server, Temporal and Holdfast, and gives four simulated game servers a new image. The canary pauses until
you resume it, and the server that has a player waits for that player. It needs only Node, on Linux or macOS.
Every demo prints the address of its dashboard, and keeps it running at the end until you press Enter.

The named demos need Linux, and micromamba or Go. Their first run compiles programs for several minutes.

With "deployment", the canary is that of a plain apps/v1 Deployment, next to the native controller.

With "traffic", Traefik splits the requests to a Deployment on a real node. A hook aborts a bad version at 5%, and a good one
pauses at 50%. It prints each version's share, and counts the failed requests. That needs root, micromamba and some
packages, which it lists if they are missing.

With "release", a Release takes two versions through five workloads. The first stage's hook stops the bad one, which is
undone there. The good one passes all three stages, with a pause that waits for you.

With "fleet", a matchmaker claims game servers on two real nodes, and players stay connected through a canary rollout. It
counts the matches that were cut off. That needs root and some packages, which it lists if they are missing.

With "game", four of Debian's DDNet servers get a new image on a real node while a client plays. The empty ones go first, and
the last one follows when you make the player leave. It ends with the rollout's audit. That has the same needs, and downloads
the game with apt.

With "world", a version converts a game's world, and a rollback returns the version and the world from a local S3 server. That
has the same needs, and builds Holdfast's image.

With "vm", it boots a virtual machine on a real node instead, writes to its disk, stops and starts it, and reads the file
back. That needs root, Debian on x86-64 and some packages, which it lists if they are missing.

With "migration", it drains one of two real nodes while a guest there writes to its local disk, and checks that the guest
has not rebooted and has lost no write. That has the same needs.

With "recovery", it backs up a writing guest to a local S3 server, cuts the power of its node, and brings it back on another
node. That has the same needs.

  --cluster  start only Holdfast and the simulated node, for your own commands
  --yes      do not wait for you, and exit with 0 when the demo completes
  --help     show this text
`;

const log = (line: string) => console.error(`demo: ${line}`);

interface Demo {
  start(options: OperatorOptions, use: (operator: Operator) => Promise<void>): Promise<void>;
  run(operator: DemoOperator, isUnattended: boolean): Promise<void>;
}

const OPT_IN = ['--deployments=opt-in'];
const optIn = async (): Promise<OperatorFlags> => ({ install: OPT_IN, controller: OPT_IN });

const withTwoNodes: Demo['start'] = (options, use) => withVmOperator({ ...options, realNodes: 2 }, use);

/** bootstrap.mjs has downloaded the programs. If it could not, the devstack gets them as it does for the tests. */
const withoutNodes: Demo['start'] = (options, use) => {
  const programs = chosenKubernetesVersion() === undefined ? findDownloadedPrograms() : undefined;
  return withOperator({ ...options, programs, components: ['kube-apiserver', 'temporal'] }, use);
};

const DEMOS = new Map<string, Demo>([
  ['', { start: withoutNodes, run: runFirstCanaryDemo }],
  [
    'deployment',
    { start: (options, use) => withOperator({ ...options, prepare: optIn }, use), run: runDeploymentDemo },
  ],
  ['traffic', { start: (options, use) => withShopOperator({ ...options, prepare: optIn }, use), run: runTrafficDemo }],
  ['release', { start: withOperator, run: runReleaseDemo }],
  ['fleet', { start: withArenaOperator, run: runFleetDemo }],
  ['game', { start: withDdnetOperator, run: runGameDemo }],
  ['world', { start: withBackupOperator, run: runWorldDemo }],
  ['vm', { start: withVmOperator, run: runVmDemo }],
  ['migration', { start: withTwoNodes, run: runMigrationDemo }],
  ['recovery', { start: withTwoNodes, run: runRecoveryDemo }],
]);

async function main(): Promise<void> {
  const flag = { type: 'boolean', default: false } as const;
  const options = { cluster: flag, yes: flag, help: flag };
  const { values, positionals } = parseArgs({ args: process.argv.slice(2), options, allowPositionals: true });
  if (values.help) {
    process.stdout.write(HELP);
    return;
  }
  const name = positionals.join(' ');
  if (values.cluster && name !== '') throw new Error(`--cluster cannot be used with the demo "${name}"`);
  const demo = values.cluster ? { start: withoutNodes, run: runEmptyCluster } : DEMOS.get(name);
  if (demo === undefined)
    throw new Error(
      `there is no demo "${name}": use "deployment", "traffic", "release", "fleet", "game", "world", "vm", "migration", "recovery", or no name for the rollout demo`,
    );
  const signal = abortOnInterrupt();
  await demo.start({ log, signal, userAgent: 'holdfast-demo' }, async (operator) => {
    await withDashboard(operator.stack, signal, async (dashboard) => {
      await demo.run({ ...operator, dashboard }, values.yes);
      if (!values.yes) await waitForEnter(dashboard);
    });
    log('stopping the servers');
  });
}

main().then(
  () => process.exit(0),
  (error: unknown) => {
    log(error instanceof Error ? error.message : String(error));
    process.exit(1);
  },
);
