import type { JSX } from 'preact';
import type { HookCard, MetricPlot } from '../../protocol/hook-card.ts';
import type { Section } from '../../protocol/pages.ts';
import { StateBadge } from '../parts/badge.tsx';
import { Card, Loaded } from '../parts/card.tsx';
import { Message } from '../parts/message.tsx';
import { Table } from '../parts/table.tsx';
import { Ago, formatTime } from '../parts/time.tsx';
import { Plot } from './plot.tsx';

/** Nothing until there is a HookRun, since most workloads have none. */
export function Hooks({ hooks }: { hooks: Section<HookCard[]> }): JSX.Element | null {
  if (hooks.state === 'loading' || (hooks.state === 'ready' && hooks.data.length === 0)) return null;
  return (
    <Card title="Hooks">
      <Loaded section={hooks}>
        {(runs) => (
          <>
            {runs.map((run, index) => (
              <Run key={run.name} run={run} isOpen={index === 0 || run.badge.tone === 'progressing'} />
            ))}
          </>
        )}
      </Loaded>
    </Card>
  );
}

const Run = ({ run, isOpen }: { run: HookCard; isOpen: boolean }): JSX.Element => (
  <details class="entry" open={isOpen}>
    <summary>
      <strong>{run.title}</strong>
      <StateBadge badge={run.badge} />
      <span class="secondary entry-time">
        <Ago time={run.startedAt} />
      </span>
    </summary>
    {run.message && (
      <p class="sentence">
        <Message text={run.message} />
      </p>
    )}
    <div class="metrics">
      {run.metrics.map((metric) => (
        <Metric key={metric.name} metric={metric} />
      ))}
    </div>
    <p class="secondary">HookRun {run.name}</p>
  </details>
);

function Metric({ metric }: { metric: MetricPlot }): JSX.Element {
  const { name, badge, query, rules, points, measured } = metric;
  const shown = points.length < measured ? `Last ${points.length} of ${measured}` : String(points.length);
  return (
    <div class="metric">
      <div class="metric-head">
        <h3>{name}</h3>
        <StateBadge badge={badge} />
        <span class="metric-value">{points.at(-1)?.number ?? points.at(-1)?.value}</span>
      </div>
      {query && (
        <p class="secondary">
          Query: <code>{query}</code>
        </p>
      )}
      <p class="secondary">
        <Message text={rules.join('. ')} />
      </p>
      {points.length === 0 ? (
        <p class="secondary">No measurement yet.</p>
      ) : (
        <>
          {points.length > 1 && <Plot metric={metric} />}
          <details class="fold">
            <summary>
              {shown} {measured === 1 ? 'measurement' : 'measurements'}
            </summary>
            <Table label={`Measurements of ${name}`} headings={['Time', 'Verdict', 'Value']}>
              {points.toReversed().map(({ time, verdict, value, message }, index) => (
                <tr key={index}>
                  <td>{formatTime(time)}</td>
                  <td>{verdict}</td>
                  <td class="wraps">
                    {value}
                    <span class="secondary">{message}</span>
                  </td>
                </tr>
              ))}
            </Table>
          </details>
        </>
      )}
    </div>
  );
}
