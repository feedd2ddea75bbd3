import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Activity, Section } from '../../protocol/pages.ts';
import { Card, Hint, Loaded } from '../parts/card.tsx';
import { Message } from '../parts/message.tsx';
import { Ago } from '../parts/time.tsx';

const SHOWN_AT_FIRST = 8;

export function ActivityCard({ activity }: { activity: Section<Activity[]> }): JSX.Element {
  const [showsAll, setShowsAll] = useState(false);
  return (
    <Card title="Activity">
      <Loaded section={activity}>
        {(entries) => (
          <>
            {entries.length === 0 && (
              <Hint>No commands, such as pause or abort, are recorded. Edits of the spec are not listed here.</Hint>
            )}
            <Timeline entries={showsAll ? entries : entries.slice(0, SHOWN_AT_FIRST)} />
            {entries.length > SHOWN_AT_FIRST && (
              <button type="button" class="button more" onClick={() => setShowsAll(!showsAll)}>
                {showsAll ? 'Show fewer' : `Show all ${entries.length}`}
              </button>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

export const Timeline = ({ entries }: { entries: readonly Activity[] }): JSX.Element => (
  <ol class="timeline">
    {entries.map((entry, index) => (
      <li key={index}>
        <span class="sentence">
          <Message text={entry.what} />
          <Sender entry={entry} />
          {entry.detail && <q class="secondary">{entry.detail}</q>}
        </span>
        <span class="secondary">
          <Ago time={entry.time} />
        </span>
      </li>
    ))}
  </ol>
);

export function Sender({
  entry: { by, isVerified },
}: {
  entry: Pick<Activity, 'by' | 'isVerified'>;
}): JSX.Element | null {
  if (by === undefined) return null;
  return (
    <>
      {' by '}
      <strong>{by}</strong>
      {!isVerified && (
        <span
          class="tag"
          title="No Command proves this name. It was sent through Temporal, or its Command is no longer kept."
        >
          unverified
        </span>
      )}
    </>
  );
}
