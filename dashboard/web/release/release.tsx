import type { JSX } from 'preact';
import type { ReleasePage } from '../../protocol/pages.ts';
import { ActivityCard } from '../object/activity.tsx';
import { Frame, type ViewProps } from '../object/frame.tsx';
import { Hooks } from '../object/hooks.tsx';
import { StateBadge } from '../parts/badge.tsx';
import { Card, Hint } from '../parts/card.tsx';
import { Ago, formatTook } from '../parts/time.tsx';
import { Grid } from './grid.tsx';

export const ReleaseView = ({ page, isLive }: ViewProps<ReleasePage>): JSX.Element => (
  <Frame {...{ page, isLive }} wide={<Grid page={page} />} side={<Versions versions={page.versions} />}>
    {page.leftOut.length > 0 && <LeftOut {...page} />}
    <Hooks hooks={page.hooks} />
    <ActivityCard activity={page.activity} />
  </Frame>
);

const LeftOut = ({ leftOut, leftOutCount }: Pick<ReleasePage, 'leftOut' | 'leftOutCount'>): JSX.Element => (
  <Card title="Left out">
    <ul class="timeline">
      {leftOut.map(({ object, reason, message }) => (
        <li key={object}>
          <span>
            <strong>{object}</strong>: {message}
          </span>
          <span class="secondary">{reason}</span>
        </li>
      ))}
    </ul>
    {leftOutCount > leftOut.length && <Hint>And {leftOutCount - leftOut.length} more.</Hint>}
  </Card>
);

const Versions = ({ versions }: Pick<ReleasePage, 'versions'>): JSX.Element => (
  <Card title="Versions">
    {versions.length === 0 && <Hint>The controller has not begun a version yet.</Hint>}
    <ol class="timeline">
      {versions.map(({ version, outcome, startedAt, endedAt }, index) => (
        <li key={index}>
          <span>
            <strong>{version}</strong> <StateBadge badge={outcome} /> {formatTook(startedAt, endedAt)}
          </span>
          <span class="secondary">
            <Ago time={endedAt ?? startedAt} />
          </span>
        </li>
      ))}
    </ol>
  </Card>
);
