import type { JSX } from 'preact';
import type { Section, Tone } from '../../protocol/pages.ts';
import { POD_STATES, type PodState, type Pods } from '../../protocol/workload-page.ts';
import type { Controls } from '../object/actions.tsx';
import { StateBadge } from '../parts/badge.tsx';
import { Card, Hint, Loaded } from '../parts/card.tsx';
import { Icon, type IconName } from '../parts/icon.tsx';
import { Images } from '../parts/images.tsx';
import { Table } from '../parts/table.tsx';
import { Elapsed } from '../parts/time.tsx';

const TONES: Readonly<Record<PodState, Tone>> = {
  Failing: 'failed',
  Saving: 'waiting',
  Waiting: 'progressing',
  Leaving: 'progressing',
  Restarting: 'progressing',
  Reopening: 'progressing',
  'Not ready': 'queued',
  Terminating: 'idle',
  Occupied: 'progressing',
  Ready: 'healthy',
  Claimed: 'progressing',
  Free: 'healthy',
};

const iconOf = (state: PodState): IconName =>
  ['Claimed', 'Occupied', 'Waiting'].includes(state) ? 'claimed' : TONES[state];

/** Up to this many pods, each gets a tile of its own. */
const MAX_TILES = 120;

/** `controls` is absent if the user may not restart a pod. */
export const PodsCard = ({ pods, controls }: { pods: Section<Pods>; controls?: Controls }): JSX.Element => (
  <Card title="Pods" note={pods.state === 'ready' && `${pods.data.total.toLocaleString()} in all`}>
    <Loaded section={pods}>
      {(data) =>
        data.total === 0 ? (
          <Hint>This workload has no pods.</Hint>
        ) : (
          <>
            <ul class="revisions">
              {data.revisions.map((revision) => (
                <Revision key={revision.name} revision={revision} total={data.total} />
              ))}
            </ul>
            <PodTable pods={data} controls={controls} />
          </>
        )
      }
    </Loaded>
  </Card>
);

function Revision({ revision, total }: { revision: Pods['revisions'][number]; total: number }): JSX.Element {
  const { name, role, images, counts } = revision;
  const states = POD_STATES.toReversed().flatMap((state) => (counts[state] ? { state, count: counts[state] } : []));
  return (
    <li>
      <div class="revision-head">
        <code>{name}</code>
        <span class={`tag ${role}`}>{role}</span>
        <span class="counts">
          {states.map(({ state, count }) => (
            <span key={state} class={`tone-${TONES[state]}`}>
              <Icon name={iconOf(state)} />
              {count.toLocaleString()} {state.toLowerCase()}
            </span>
          ))}
        </span>
      </div>
      <p class="secondary revision-images">
        {images.length === 0 ? (
          'No container runs'
        ) : (
          <>
            Runs <Images images={images} />
          </>
        )}
      </p>
      <div class={total <= MAX_TILES ? 'pod-tiles' : 'pod-bar'} aria-hidden="true">
        {states.flatMap(({ state, count }) =>
          total <= MAX_TILES ? (
            Array.from({ length: count }, (_, index) => (
              <span key={`${state}${index}`} class={`tone-${TONES[state]}`}>
                <Icon name={iconOf(state)} />
              </span>
            ))
          ) : (
            <span key={state} class={`tone-${TONES[state]}`} style={{ width: `${(100 * count) / total}%` }} />
          ),
        )}
      </div>
    </li>
  );
}

const PodTable = ({ pods: { pods, total }, controls }: { pods: Pods; controls?: Controls }): JSX.Element => (
  <details class="fold" open={pods.some(({ state, players, zone }) => state === 'Failing' || players || zone)}>
    <summary>{pods.length < total ? `The ${pods.length} pods that most need a look` : 'All pods'}</summary>
    <Table label="Pod list" headings={['Pod', 'State', 'Runs', 'Restarts', 'Node', 'Age']}>
      {pods.map(({ name, state, detail, images, revision, restarts, node, players, claim, address, ...pod }) => (
        <tr key={name}>
          <th scope="row">
            {name}
            {pod.zone && <span class="secondary">{pod.zone}</span>}
            {pod.isRestartable && controls?.button({ edit: { verb: 'restart', label: 'Restart server', pod: name } })}
          </th>
          <td>
            <StateBadge badge={{ tone: TONES[state], label: state }} icon={iconOf(state)} />
            {detail && <span class="secondary">{detail}</span>}
            {players && <span class="secondary">{players}</span>}
            {claim && <span class="secondary">Claim {claim}</span>}
          </td>
          <td>
            {images.length === 0 ? 'Nothing' : <Images images={images} />}
            <span class="secondary">{revision}</span>
          </td>
          <td>{restarts}</td>
          <td>
            {node}
            {address?.map((line) => (
              <span key={line} class="secondary">
                {line}
              </span>
            ))}
          </td>
          <td>
            <Elapsed time={pod.createdAt} />
          </td>
        </tr>
      ))}
    </Table>
  </details>
);
