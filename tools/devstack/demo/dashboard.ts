/** The dashboard that runs beside every demo. */
import { createInterface } from 'node:readline';
import { type Dashboard, startDashboard } from '../dashboard.ts';
import type { Devstack } from '../stack.ts';

/** Prints the address, calls `use`, and always stops the dashboard. */
export async function withDashboard(
  { kubeconfig, env }: Devstack,
  signal: AbortSignal,
  use: (dashboard: Dashboard) => Promise<void>,
): Promise<void> {
  const dashboard = await startDashboard({ kubeconfig, env, args: ['--temporal-ui-url', env.TEMPORAL_UI ?? ''] });
  // After Ctrl-C the servers stop without waiting for `use`, and open watches would delay the API server's exit.
  signal.addEventListener('abort', () => void dashboard.stop());
  console.log(`\n${formatDashboardLine(dashboard)}`);
  try {
    await use(dashboard);
  } finally {
    await dashboard.stop();
  }
}

const formatDashboardLine = ({ url }: Dashboard): string => `Dashboard: ${url}`;

/** Keeps the result on screen in the browser. Returns at once if standard input has ended. */
export async function waitForEnter(dashboard: Dashboard, purpose = 'stop everything'): Promise<void> {
  console.log(`${formatDashboardLine(dashboard)}\nPress Enter to ${purpose}.`);
  if (process.stdin.readableEnded) return;
  const lines = createInterface(process.stdin);
  await lines[Symbol.asyncIterator]().next();
  lines.close();
}
