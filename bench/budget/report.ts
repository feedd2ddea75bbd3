/** Formats the `budget` part. Growth is linear if the cost of one pod or claim does not rise with the size. */
import { formatTable } from '../../cli/table.ts';
import type { BudgetResult } from './measure.ts';

const HEADINGS = ['SCENARIO', 'PODS', 'TIME', 'CPU: TEMPORAL', 'CONTROLLER', 'OF THE FIRST SIZE'];

export function formatBudgetReport(results: readonly BudgetResult[]): string {
  const rows = [...Map.groupBy(results, ({ scenario }) => scenario).values()].flatMap((sizes) =>
    sizes.map(({ scenario, pods, timeMs, temporalMs, controllerMs }, index) => [
      scenario,
      String(pods),
      ...[timeMs, temporalMs, controllerMs].map((ms) => ms.toFixed(1)),
      index === 0 ? '-' : (controllerMs / sizes[0]!.controllerMs).toFixed(2),
    ]),
  );
  return `Milliseconds per pod or claim (aim: at most 1.2 of a tenth of the size):\n${formatTable(HEADINGS, rows)}`;
}
