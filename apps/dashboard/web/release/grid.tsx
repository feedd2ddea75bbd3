import type { JSX } from 'preact';
import type { GridCell, ReleasePage, StageRow } from '../../protocol/pages.ts';
import { ProgressBar, StateBadge } from '../parts/badge.tsx';
import { Card, Scroller } from '../parts/card.tsx';
import { Icon } from '../parts/icon.tsx';
import { Message } from '../parts/message.tsx';
import { Headings } from '../parts/table.tsx';
import { objectUrl, overviewUrl } from '../routes.ts';

const labelOf = (cluster: string): string => (cluster === 'local' ? 'This cluster' : cluster);

export const Grid = ({ page: { clusters, stages, detail, namespace } }: { page: ReleasePage }): JSX.Element => (
  <Card title="Stages" note={detail}>
    <Scroller label="Stages by cluster">
      <table class="grid" style={{ '--clusters': clusters.length }}>
        <Headings headings={['Stage', ...clusters.map(labelOf)]} />
        <tbody>
          {stages.map((stage) => (
            <Stage
              key={stage.name}
              {...{ stage, clusters }}
              allUrl={overviewUrl({ namespace, search: stage.selector })}
            />
          ))}
        </tbody>
      </table>
    </Scroller>
  </Card>
);

interface StageProps {
  stage: StageRow;
  clusters: string[];
  allUrl: string;
}

const Stage = ({ stage, clusters, allUrl }: StageProps): JSX.Element => (
  <tr class={`tone-${stage.badge.tone}`} aria-current={stage.isCurrent && 'step'}>
    <th scope="row">
      <span class="stage-name">
        <span class="stage-number">{stage.index}</span>
        {stage.name}
      </span>
      <StateBadge badge={stage.badge} />
      {stage.rules.map((rule) => (
        <span key={rule} class="secondary">
          <Message text={rule} />
        </span>
      ))}
    </th>
    {clusters.map((name) => {
      const cell = stage.cells.find(({ cluster }) => cluster === name)?.cell;
      return (
        <td key={name} data-cluster={cell && labelOf(name)}>
          {cell ? <Cell {...{ cell, allUrl }} /> : <span class="secondary">Not in this stage</span>}
        </td>
      );
    })}
  </tr>
);

function Cell({ cell, allUrl }: { cell: GridCell; allUrl: string }): JSX.Element {
  const { badge, message, members, updated, tiles } = cell;
  const more = tiles.some(({ key }) => key !== undefined) ? members - tiles.length : 0;
  return (
    <div class="cell">
      <div class="cell-head">
        <StateBadge badge={badge} />
        {members > 0 && <ProgressBar progress={{ done: updated, total: members, unit: 'updated' }} tone={badge.tone} />}
      </div>
      {message && <p class="secondary">{message}</p>}
      <ul class="members">
        {tiles.map(({ name, key, badge: { tone, label } }) => {
          const Tag = key === undefined ? 'span' : 'a';
          return (
            <li key={`${key?.kind}/${name}`}>
              <Tag class={`member tone-${tone}`} href={key && objectUrl(key)} title={label}>
                <Icon name={tone} />
                {name}
                <span class="visually-hidden">: {label}</span>
              </Tag>
            </li>
          );
        })}
        {more > 0 && (
          <li>
            <a class="member" href={allUrl}>
              and {more} more
            </a>
          </li>
        )}
      </ul>
    </div>
  );
}
