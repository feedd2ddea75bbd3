import type { JSX } from 'preact';
import type { Section } from '../../protocol/pages.ts';
import type { RevisionRow, Revisions } from '../../protocol/workload-page.ts';
import type { Controls } from '../object/actions.tsx';
import { Timeline } from '../object/activity.tsx';
import { StateBadge } from '../parts/badge.tsx';
import { Card, Hint, Loaded } from '../parts/card.tsx';
import { DiffLines } from '../parts/diff.tsx';
import { Images } from '../parts/images.tsx';
import { Ago, formatTook } from '../parts/time.tsx';

export function Diff({ revisions }: { revisions: Section<Revisions> }): JSX.Element | null {
  const diff = revisions.state === 'ready' ? revisions.data.diff : undefined;
  if (diff === undefined) return null;
  return (
    <Card title="Template diff" note={`${diff.from} → ${diff.to}`}>
      <DiffLines text={diff.text} />
    </Card>
  );
}

interface HistoryProps {
  revisions: Section<Revisions>;
  /** Absent if the user may not roll back. */
  controls?: Controls;
}

export const History = ({ revisions, controls }: HistoryProps): JSX.Element => (
  <Card title="History">
    <Loaded section={revisions}>
      {({ history }) => (
        <>
          {history.length === 0 && <Hint>The controller has not recorded a revision yet.</Hint>}
          {history.map((revision, index) => (
            // biome-ignore lint/a11y/useSemanticElements: a fieldset is for form controls
            <div key={revision.name} class="revision" role="group" aria-label={`Revision ${revision.number}`}>
              <Rollout revision={revision} isOpen={index === 0 && revision.log.length > 0} />
              {revision.isRestorable &&
                controls?.button(
                  { edit: { verb: 'rollback', label: 'Roll back', toRevision: revision.name } },
                  `Roll back to ${revision.number}`,
                )}
            </div>
          ))}
        </>
      )}
    </Loaded>
  </Card>
);

function Rollout({ revision, isOpen }: { revision: RevisionRow; isOpen: boolean }): JSX.Element {
  const { name, number, role, images, changeCause, createdAt, outcome, startedAt, endedAt, log } = revision;
  return (
    <details class="entry" open={isOpen}>
      <summary>
        <strong>Revision {number}</strong>
        {role !== 'old' && <span class={`tag ${role}`}>{role}</span>}
        {outcome && <StateBadge badge={outcome} />}
        <span class="secondary entry-time">
          <Ago time={endedAt ?? createdAt} />
        </span>
        <span class="secondary entry-line">
          <Images images={images} /> · {name}
          {changeCause && <q>{changeCause}</q>}
        </span>
      </summary>
      <p class="secondary">
        {endedAt && `Its last rollout ended ${formatTook(startedAt, endedAt)}. `}
        {log.length === 0 && 'No steps or commands are recorded.'}
      </p>
      <Timeline entries={log} />
    </details>
  );
}
