import type { JSX } from 'preact';
import type { RevisionRow, Revisions, Section } from '../../protocol/pages.ts';
import { Timeline } from '../object/activity.tsx';
import { StateBadge } from '../parts/badge.tsx';
import { Card, Hint, Loaded, Scroller } from '../parts/card.tsx';
import { Ago, formatTook } from '../parts/time.tsx';

const LINE_CLASSES: Readonly<Record<string, string>> = { '+': 'tone-healthy', '-': 'tone-failed' };

export function Diff({ revisions }: { revisions: Section<Revisions> }): JSX.Element | null {
  const diff = revisions.state === 'ready' ? revisions.data.diff : undefined;
  if (diff === undefined) return null;
  return (
    <Card title="Template diff" note={`${diff.from} → ${diff.to}`}>
      <Scroller label="Changed lines">
        <pre class="diff">
          {diff.text.split('\n').map((line, index) => (
            <span key={index} class={LINE_CLASSES[line.charAt(0)]}>
              {line}
            </span>
          ))}
        </pre>
      </Scroller>
    </Card>
  );
}

export const History = ({ revisions }: { revisions: Section<Revisions> }): JSX.Element => (
  <Card title="History">
    <Loaded section={revisions}>
      {({ history }) => (
        <>
          {history.length === 0 && <Hint>The controller has not recorded a revision yet.</Hint>}
          {history.map((revision, index) => (
            <Rollout key={revision.name} revision={revision} isOpen={index === 0 && revision.log.length > 0} />
          ))}
        </>
      )}
    </Loaded>
  </Card>
);

function Rollout({ revision, isOpen }: { revision: RevisionRow; isOpen: boolean }): JSX.Element {
  const { name, number, role, images, createdAt, outcome, startedAt, endedAt, log } = revision;
  return (
    <details class="entry" open={isOpen}>
      <summary>
        <strong>Revision {number}</strong>
        {role !== 'old' && <span class={`tag ${role}`}>{role}</span>}
        {outcome && <StateBadge badge={outcome} />}
        <span class="secondary">{images}</span>
        <span class="secondary entry-time">
          <Ago time={endedAt ?? createdAt} />
        </span>
      </summary>
      <p class="secondary">
        {name}
        {endedAt && `, ended ${formatTook(startedAt, endedAt)}`}
        {log.length === 0 && '. No steps or commands are recorded.'}
      </p>
      <Timeline entries={log} />
    </details>
  );
}
