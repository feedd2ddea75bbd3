/** The measurements of one metric over time. Positions across are percentages, so the plot fits any width. */
import type { JSX } from 'preact';
import type { MetricPlot, Point } from '../../protocol/hook-card.ts';
import type { Tone } from '../../protocol/pages.ts';
import { formatTime } from '../parts/time.tsx';
import { chooseTicks } from './scale.ts';

const TOP = 10;
const PLOT_HEIGHT = 110;
/** Measurements without a number, such as errors, get a lane below the plot. */
const LANE_HEIGHT = 24;

const OTHER_MARK = { tone: 'idle', path: 'M-3.5-3.5h7v7h-7Z' } as const;
const MARKS: Readonly<Record<string, { tone: Tone; path: string }>> = {
  Successful: { tone: 'healthy', path: 'M0-3.5a3.5 3.5 0 1 0 0 7 3.5 3.5 0 0 0 0-7Z' },
  Failed: { tone: 'failed', path: 'M-5-3.3-3.3-5 0-1.7 3.3-5 5-3.3 1.7 0 5 3.3 3.3 5 0 1.7-3.3 5-5 3.3-1.7 0Z' },
  Inconclusive: { tone: 'waiting', path: 'M0-5 5 4H-5Z' },
  Error: { tone: 'failed', path: 'M0-5 5 0 0 5-5 0Z' },
};

const { format: formatTick } = new Intl.NumberFormat(undefined, { notation: 'compact', maximumSignificantDigits: 3 });

export function Plot({ metric: { name, points, thresholds } }: { metric: MetricPlot }): JSX.Element {
  const numeric = points.filter(({ number }) => number !== undefined);
  const ticks = numeric.length === 0 ? [] : chooseTicks([...numeric.map(({ number = 0 }) => number), ...thresholds]);
  const [low = 0, high = 1] = [ticks[0], ticks.at(-1)];
  const bottom = TOP + (ticks.length === 0 ? -LANE_HEIGHT : PLOT_HEIGHT);
  const height = bottom + TOP + (numeric.length < points.length ? LANE_HEIGHT : 0);
  const yOf = (value: number | undefined): number =>
    value === undefined ? bottom + LANE_HEIGHT : bottom - PLOT_HEIGHT * ((value - low) / (high - low));
  const [start = '', end = ''] = [points[0]?.time, points.at(-1)?.time];
  const span = Date.parse(end) - Date.parse(start);
  const xOf = ({ time }: Point): string =>
    `${span > 0 ? 2 + (96 * (Date.parse(time) - Date.parse(start))) / span : 50}%`;
  const verdicts = [...Map.groupBy(points, ({ verdict }) => verdict)];
  const summary = verdicts.map(([verdict, { length }]) => `${length} ${verdict}`).join(', ');
  return (
    <figure class="plot">
      <svg width="100%" height={height} role="img" aria-label={`Plot of ${name}: ${summary}`}>
        {ticks.map((tick) => (
          <g key={tick} class="plot-tick">
            <line x1="0" x2="100%" y1={yOf(tick)} y2={yOf(tick)} />
            <text x={-8} y={yOf(tick) + 4}>
              {formatTick(tick)}
            </text>
          </g>
        ))}
        {ticks.length > 0 &&
          thresholds.map((each) => (
            <line key={each} class="plot-limit" x1="0" x2="100%" y1={yOf(each)} y2={yOf(each)} />
          ))}
        {numeric.slice(1).map((to, index) => {
          const from = numeric[index] ?? to;
          return (
            <line key={index} class="plot-line" x1={xOf(from)} y1={yOf(from.number)} x2={xOf(to)} y2={yOf(to.number)} />
          );
        })}
        {points.map((point, index) => (
          <svg key={index} x={xOf(point)} y={yOf(point.number)}>
            <title>{`${formatTime(point.time)}, ${point.verdict}: ${point.value ?? point.message ?? ''}`}</title>
            <Mark verdict={point.verdict} />
          </svg>
        ))}
      </svg>
      <div class="plot-times">
        <span>{formatTime(start)}</span>
        {span > 0 && <span>{formatTime(end)}</span>}
      </div>
      <Legend verdicts={verdicts} thresholds={ticks.length > 0 ? thresholds : []} />
    </figure>
  );
}

const Legend = ({ verdicts, thresholds }: { verdicts: [string, Point[]][]; thresholds: number[] }): JSX.Element => (
  <figcaption class="legend">
    {verdicts.map(([verdict, { length }]) => (
      <span key={verdict}>
        <svg viewBox="-6 -6 12 12" aria-hidden="true">
          <Mark verdict={verdict} />
        </svg>
        {length} {verdict}
      </span>
    ))}
    {thresholds.length > 0 && (
      <span>
        <svg viewBox="0 0 12 12" aria-hidden="true">
          <line class="plot-limit" x1="0" x2="12" y1="6" y2="6" />
        </svg>
        Limit {thresholds.join(' and ')}
      </span>
    )}
  </figcaption>
);

function Mark({ verdict }: { verdict: string }): JSX.Element {
  const { tone, path } = MARKS[verdict] ?? OTHER_MARK;
  return <path class={`plot-mark tone-${tone}`} d={path} />;
}
