/** `npm run demo -- --cluster`: Holdfast on the simulated node, for the commands of docs/getting-started.md. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoteShellArg, renderEnvironment } from '../environment.ts';
import { entryOf } from '../operator.ts';
import { withSimulatedNode } from '../simulated-node/node.ts';
import { type DemoOperator, ROOT } from './environment.ts';

/** Runs until the demo is interrupted. */
export function runEmptyCluster(operator: DemoOperator): Promise<void> {
  const { env, dir } = operator.stack;
  const command = [process.execPath, '--', entryOf(ROOT)].map(quoteShellArg).join(' ');
  writeFileSync(join(dir, 'bin', 'holdfast'), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
  const path = join(dir, 'env');
  writeFileSync(path, `${renderEnvironment(env)}export PATH="$DEVSTACK_BIN:$PATH"\n`);
  return withSimulatedNode(operator, () => {
    console.log(`Temporal's UI: ${env.TEMPORAL_UI}

Holdfast is ready. To get kubectl, holdfast and temporal for this cluster in another terminal, run:
  . ${quoteShellArg(path)}
This cluster has no webhooks and gives Deployments no pods, so it enforces no PlayerGuard.
Ctrl-C stops everything.`);
    return new Promise(() => {});
  });
}
