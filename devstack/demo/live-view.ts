/** Displays a rollout: a page redrawn in place on a terminal, otherwise one line per change. */

import { renderRollout } from '../../cli/rollout-page.ts';
import { Screen } from '../../cli/screen.ts';
import { terminalWidth } from '../../cli/terminal.ts';
import { getRolloutTarget, type RolloutOverview, readRolloutOverview } from '../../client/rollout/overview.ts';
import type { RolloutReport } from '../../workflows/rollout/query.ts';
import { waitFor } from '../wait.ts';
import { formatDashboardLine } from './dashboard.ts';
import type { DemoEnvironment } from './environment.ts';

const POLL_INTERVAL_MS = 500;

export interface WatchOptions {
  /** Names the awaited event in the timeout error. */
  what: string;
  timeoutMs: number;
  /** Printed below the page. Defaults to the dashboard's address, because the page clears the screen. */
  footer?: string;
}

/** Displays the rollout until `isDone` is true, and returns that state. @throws Error with the last page on timeout. */
export async function watchRollout(
  demo: DemoEnvironment,
  isDone: (data: RolloutOverview) => boolean,
  { what, timeoutMs, footer = formatDashboardLine(demo.dashboard) }: WatchOptions,
): Promise<RolloutOverview> {
  const render = process.stdout.isTTY ? createScreenRenderer(footer) : createLogRenderer(demo.startedAt);
  let page = '';
  const poll = async () => {
    const key = { kind: 'GameDeployment', ...demo.workload } as const;
    const data = await readRolloutOverview(demo.cluster, demo.temporal, key);
    page = renderRollout(data, Date.now(), terminalWidth());
    render(page, data);
    return isDone(data) && data;
  };
  try {
    return await waitFor(poll, { what, timeoutMs, intervalMs: POLL_INTERVAL_MS });
  } catch (error) {
    throw new Error(`${error instanceof Error ? error.message : String(error)}\n\n${page}`);
  }
}

type Renderer = (page: string, data: RolloutOverview) => void;

function createScreenRenderer(footer: string): Renderer {
  const screen = new Screen();
  return (page) => screen.show(`${page}\n\n${footer}`);
}

/** Prints one line per change, prefixed with the elapsed seconds. */
function createLogRenderer(startedAt: number): Renderer {
  let lastLine = '';
  return (_page, data) => {
    const line = formatLine(data);
    if (line !== lastLine) console.log(`${((performance.now() - startedAt) / 1000).toFixed(1).padStart(6)} s  ${line}`);
    lastLine = line;
  };
}

/** Pods per revision, the current step, and what the step is waiting for. */
function formatLine(data: RolloutOverview): string {
  const { revisions, rollout } = data;
  const target = getRolloutTarget(data);
  const counts = revisions.map(({ name, pods, ready }) => {
    return `${name === target ? 'new' : 'old'} ${pods} (${ready} ready)`;
  });
  return [counts.reverse().join(', '), formatRolloutState(rollout)].filter((part) => part !== '').join(' | ');
}

function formatRolloutState(rollout: RolloutOverview['rollout']): string {
  if (rollout.from === 'run') return formatCurrentStep(rollout.report);
  return rollout.from === 'result' ? rollout.result.outcome : '';
}

/** Drops the resume instructions from a pause message, because the demo prints its own. */
const formatCurrentStep = ({ view }: RolloutReport): string => `step ${view.stepIndex} | ${view.message.split(';')[0]}`;
