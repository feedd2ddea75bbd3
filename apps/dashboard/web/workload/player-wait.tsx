import type { JSX } from 'preact';
import type { WorkloadPage } from '../../protocol/workload-page.ts';
import { Card } from '../parts/card.tsx';
import { Table } from '../parts/table.tsx';
import { Elapsed } from '../parts/time.tsx';

const MAX_ROWS = 10;

export function PlayerWaitCard({ wait }: { wait: WorkloadPage['playerWait'] }): JSX.Element | null {
  if (wait === undefined) return null;
  const { servers, advice, commands } = wait;
  return (
    <Card
      title="Waiting for players"
      note={servers.length > MAX_ROWS && `The longest ${MAX_ROWS} of ${servers.length}`}
    >
      <div class="stack">
        <Table label="Awaited servers" headings={['Server', 'Players', 'Waiting', 'For']}>
          {servers.slice(0, MAX_ROWS).map(({ name, players, cause, since }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>{players ?? 'unknown'}</td>
              <td>Its {cause}</td>
              <td>
                <Elapsed time={since} />
              </td>
            </tr>
          ))}
        </Table>
        <p>{advice}</p>
        {commands.map((command) => (
          <code key={command}>{command}</code>
        ))}
      </div>
    </Card>
  );
}
