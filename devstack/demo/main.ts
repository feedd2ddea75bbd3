/** npm run demo: runs a complete canary rollout on a devstack, with a pause that the user resumes. */
import { parseArgs } from 'node:util';
import { abortOnInterrupt } from '../interruption.ts';
import { withDemoEnvironment } from './environment.ts';
import { runDemoScenario } from './scenario.ts';

const HELP = `Usage: npm run demo -- [options]

Starts real servers and the operator, deploys a lobby of 20 pods, changes its image and shows the rollout. At the pause it
prints the resume commands and waits for you. The first run downloads or builds the servers, which takes a few minutes.

  --yes    resume automatically, and exit with 0 when the rollout completes
  --help   show this text
`;

const log = (line: string) => console.error(`demo: ${line}`);

async function main(): Promise<void> {
  const options = { yes: { type: 'boolean', default: false }, help: { type: 'boolean', default: false } } as const;
  const { values } = parseArgs({ args: process.argv.slice(2), options });
  if (values.help) {
    process.stdout.write(HELP);
    return;
  }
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
