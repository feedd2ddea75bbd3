/** npm run demo: runs a canary rollout or a release on a devstack, with a pause that the user resumes, or boots or moves a VM. */
import { parseArgs } from 'node:util';
import { abortOnInterrupt } from '../interruption.ts';
import { type OperatorFlags, withOperator } from '../operator.ts';
import { withVmOperator } from '../vm/operator.ts';
import { runDeploymentDemo } from './deployment.ts';
import { withDemoEnvironment } from './environment.ts';
import { runMigrationDemo } from './migration.ts';
import { runReleaseDemo } from './release/scenario.ts';
import { runDemoScenario } from './scenario.ts';
import { runVmDemo } from './vm.ts';

const HELP = `Usage: npm run demo -- [deployment | release | vm | migration] [options]

Starts real servers and the operator, deploys a lobby of 20 pods, changes its image and shows the rollout. At the pause it
prints the resume commands and waits for you. The first run downloads or builds the servers, which takes a few minutes.

With "deployment", the canary is that of a plain apps/v1 Deployment, next to the native controller.

With "release", a Release takes two versions through five workloads. The first stage's hook stops the bad one, which is
undone there. The good one passes all three stages, with a pause that waits for you.

With "vm", it boots a virtual machine on a real node instead, writes to its disk, stops and starts it, and reads the file
back. That needs root, Debian on x86-64 and some packages, which it lists if they are missing.

With "migration", it drains one of two real nodes while a guest there writes to its local disk, and checks that the guest
has not rebooted and has lost no write. That has the same needs.

  --yes    do not wait for you, and exit with 0 when the demo completes
  --help   show this text
`;

const log = (line: string) => console.error(`demo: ${line}`);

async function main(): Promise<void> {
  const options = { yes: { type: 'boolean', default: false }, help: { type: 'boolean', default: false } } as const;
  const { values, positionals } = parseArgs({ args: process.argv.slice(2), options, allowPositionals: true });
  if (values.help) {
    process.stdout.write(HELP);
    return;
  }
  const name = positionals.join(' ');
  if (name === 'vm' || name === 'migration') {
    const [runDemo, realNodes] = name === 'vm' ? [runVmDemo, 1] : [runMigrationDemo, 2];
    return withVmOperator(
      { log, signal: abortOnInterrupt(), userAgent: 'holdfast-demo', realNodes },
      async ({ stack }) => {
        await runDemo(stack, values.yes);
        log('stopping the servers');
      },
    );
  }
  if (name === 'deployment') {
    const flags = ['--deployments=opt-in'];
    const prepare = async (): Promise<OperatorFlags> => ({ install: flags, controller: flags });
    return withOperator({ log, signal: abortOnInterrupt(), userAgent: 'holdfast-demo', prepare }, async (operator) => {
      await runDeploymentDemo(operator, values.yes);
      log('stopping the servers');
    });
  }
  if (name === 'release') {
    return withOperator({ log, signal: abortOnInterrupt(), userAgent: 'holdfast-demo' }, async (operator) => {
      await runReleaseDemo(operator, values.yes);
      log('stopping the servers');
    });
  }
  if (name !== '')
    throw new Error(
      `there is no demo "${name}": use "deployment", "release", "vm", "migration", or no name for the rollout demo`,
    );
  await withDemoEnvironment(log, abortOnInterrupt(), async (demo) => {
    await runDemoScenario(demo, values.yes);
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
