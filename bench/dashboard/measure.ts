/** The `dashboard` part: `holdfast dashboard` in Chromium, against a real API server. */
import type { Log } from '../../devstack/build.ts';
import { launchChromium } from '../../devstack/chromium.ts';
import { type Dashboard, startDashboard } from '../../devstack/dashboard.ts';
import type { Operator } from '../../devstack/operator.ts';
import { PROBE_FLAGS } from '../heap.ts';
import { createObjects, type DashboardSize } from './objects.ts';
import { type MemorySample, measurePageLoads } from './page-loads.ts';
import { type OverviewTimings, timeOverview, timeWorkload, type WorkloadTimings } from './timings.ts';

export interface DashboardResult {
  size: DashboardSize;
  overview: OverviewTimings;
  workload: WorkloadTimings;
  memory: MemorySample[];
}

export async function measureDashboard(
  operator: Operator,
  { pageLoads, ...size }: DashboardSize & { pageLoads: number },
  log: Log,
): Promise<DashboardResult> {
  const { stack, cluster } = operator;
  log(`dashboard: creating ${size.workloads} workloads, one of them with ${size.pods} pods`);
  await createObjects(operator, size);
  const browser = await launchChromium();
  try {
    // This comes first, because its count of watches starts from an API server that has had no dashboard yet.
    log(`dashboard: loading ${pageLoads} pages`);
    const memory = await withDashboard(operator, PROBE_FLAGS, async (dashboard) =>
      measurePageLoads(stack, dashboard, await browser.newPage(), pageLoads),
    );
    log('dashboard: timing the pages');
    return await withDashboard(operator, [], async (dashboard) => {
      const session = { stack, cluster, browser, dashboard, size };
      return { size, overview: await timeOverview(session), workload: await timeWorkload(session), memory };
    });
  } finally {
    await browser.close();
  }
}

async function withDashboard<T>(
  { stack }: Operator,
  nodeFlags: readonly string[],
  use: (dashboard: Dashboard) => Promise<T>,
): Promise<T> {
  const dashboard = await startDashboard({ kubeconfig: stack.kubeconfig, nodeFlags });
  try {
    return await use(dashboard);
  } finally {
    await dashboard.stop();
  }
}
