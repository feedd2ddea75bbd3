import type { JSX } from 'preact';
import type { GuardPage } from '../../protocol/pages.ts';
import { useControls } from '../object/actions.tsx';
import { Warnings } from '../object/diagnosis.tsx';
import { Frame, type ViewProps } from '../object/frame.tsx';
import { WorldsCard } from '../object/worlds.tsx';
import { Card, Hint } from '../parts/card.tsx';
import { Table } from '../parts/table.tsx';
import { Elapsed } from '../parts/time.tsx';

export function GuardView({ page, isLive }: ViewProps<GuardPage>): JSX.Element {
  const controls = useControls(page, isLive);
  return (
    <Frame page={page} controls={controls}>
      <Servers page={page} />
      <WorldsCard worlds={page.worlds} controls={controls} />
      <Warnings warnings={page.warnings} />
    </Frame>
  );
}

const Servers = ({ page: { servers, serverCount, wayOut } }: { page: GuardPage }): JSX.Element => (
  <Card title="Servers" note={serverCount > servers.length && `${servers.length} of ${serverCount}`}>
    <div class="stack guard-servers">
      {servers.length === 0 ? (
        <Hint>This guard has no server now.</Hint>
      ) : (
        <Table label="Server list" headings={['Pod', 'State', 'Players', 'Phase']}>
          {servers.map(({ pod, state, players, phase, wait }) => (
            <tr key={pod}>
              <th scope="row">{pod}</th>
              <td>{state}</td>
              <td>{players}</td>
              <td class="wraps">
                {phase}
                {wait && (
                  <span class="secondary">
                    {wait.text}, for <Elapsed time={wait.since} />, HookRun {wait.hookRun}
                  </span>
                )}
              </td>
            </tr>
          ))}
        </Table>
      )}
      {wayOut && (
        <Hint>
          {wayOut.advice} <code>{wayOut.command}</code>
        </Hint>
      )}
    </div>
  </Card>
);
