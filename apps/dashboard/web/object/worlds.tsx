import type { JSX } from 'preact';
import type { Edit, World, Worlds } from '../../protocol/pages.ts';
import { StateBadge } from '../parts/badge.tsx';
import { Card, Hint, Loaded } from '../parts/card.tsx';
import { Table } from '../parts/table.tsx';
import { Ago } from '../parts/time.tsx';
import type { Controls } from './actions.tsx';
import { Notice } from './edit-dialog.tsx';

const ROLL_BACK: Edit = { verb: 'rollback', label: 'Roll back with worlds', withWorlds: true };

/** `controls` is absent if the user may not change the workload. */
export function WorldsCard({ worlds, controls }: { worlds?: Worlds; controls?: Controls }): JSX.Element | null {
  if (worlds === undefined) return null;
  return (
    <Card title="Worlds">
      <Loaded section={worlds.claims}>
        {(claims) => (
          <div class="stack">
            {claims.length === 0 && <Hint>No world has a backup yet. Each gets one when its server stops.</Hint>}
            {claims.map((world, index) => (
              <Backups key={world.claim} world={world} isOpen={index === 0} />
            ))}
            {worlds.count > claims.length && (
              <Hint>
                <code>holdfast get backups</code> has {worlds.count - claims.length} more.
              </Hint>
            )}
            {worlds.mayRollBack && controls && <div class="actions">{controls.button({ edit: ROLL_BACK })}</div>}
          </div>
        )}
      </Loaded>
    </Card>
  );
}

const Backups = ({
  world: { claim, locks, count, backups },
  isOpen,
}: {
  world: World;
  isOpen: boolean;
}): JSX.Element => (
  <details class="entry" open={isOpen}>
    <summary>
      <strong>{claim}</strong>
      {locks.length > 0 && <span class="tag">locked</span>}
      {backups[0] && <StateBadge badge={backups[0].badge} />}
      <span class="secondary entry-time">
        {count > backups.length && `${backups.length} of `}
        {count} {count === 1 ? 'backup' : 'backups'}
      </span>
    </summary>
    {locks.map((text) => (
      <Notice key={text} tone="waiting" text={text} />
    ))}
    <Table label={`Backups of ${claim}`} headings={['Backup', 'State', 'Taken', 'Revision', 'Consistency']}>
      {backups.map(({ name, badge, message, createdAt, revision, consistency }) => (
        <tr key={name}>
          <th scope="row">{name}</th>
          <td class="wraps">
            <StateBadge badge={badge} />
            {message && <span class="secondary">{message}</span>}
          </td>
          <td>
            <Ago time={createdAt} />
          </td>
          <td>{revision}</td>
          <td>{consistency}</td>
        </tr>
      ))}
    </Table>
  </details>
);
