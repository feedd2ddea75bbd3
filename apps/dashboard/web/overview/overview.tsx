import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Content } from '../../protocol/page-state.ts';
import type { OverviewPage, Row } from '../../protocol/pages.ts';
import { Empty, Loading } from '../parts/empty.tsx';
import { Icon } from '../parts/icon.tsx';
import { Message } from '../parts/message.tsx';
import { Headings } from '../parts/table.tsx';
import { type OverviewFilter, objectUrl, overviewUrl } from '../routes.ts';
import { Filters } from './filters.tsx';
import { useFocusedRow, useScrollPosition } from './keep-place.ts';
import { OverviewRow } from './row.tsx';
import { type Group, selectRows } from './select.ts';

/** Drawing thousands of rows would delay every update. The search covers all of them. */
const PAGE_SIZE = 100;
/** By group. They outlast a visit to a row, which may be beyond the first page. */
const limits = new Map<string, number>();

const PROBLEM_TITLES: Partial<Record<string, string>> = {
  forbidden: 'Choose a namespace',
  notFound: 'No such namespace',
};

export function Overview({ filter, content }: { filter: OverviewFilter; content: Content | undefined }): JSX.Element {
  const overview = content?.type === 'overview' ? content : undefined;
  const rows = useMemo(() => Object.values(overview?.rows ?? {}), [overview?.rows]);
  useOverviewKeys();
  return (
    <>
      <div class="page-head">
        <div>
          <h1>Overview</h1>
          <p class="subtitle">{overview ? describeScope(overview, rows.length) : '\u00a0'}</p>
        </div>
        <Filters filter={filter} rows={rows} defaultNamespace={overview?.isNarrowed ? overview.namespace : undefined} />
      </div>
      {content === undefined && <Loading lines={8} />}
      {content?.type === 'problem' && (
        <Empty title={PROBLEM_TITLES[content.reason] ?? 'This namespace cannot be shown'}>
          <p>
            <Message text={content.message} />.
          </p>
          {content.reason === 'notFound' && <a href={overviewUrl({ ...filter, namespace: '' })}>Show all namespaces</a>}
        </Empty>
      )}
      {overview && <Results overview={overview} rows={rows} filter={filter} />}
    </>
  );
}

function describeScope({ namespace, isNarrowed }: OverviewPage, count: number): string {
  const scope = namespace === undefined ? 'all namespaces' : `namespace ${namespace}`;
  const objects = `${count.toLocaleString()} ${count === 1 ? 'object' : 'objects'} in ${scope}`;
  return isNarrowed ? `${objects}. You may not list all namespaces.` : objects;
}

function Results({
  overview,
  rows,
  filter,
}: {
  overview: OverviewPage;
  rows: Row[];
  filter: OverviewFilter;
}): JSX.Element {
  const groups = useMemo(() => selectRows(rows, filter), [rows, filter.search, filter.kind]);
  const focused = useFocusedRow();
  useScrollPosition(filter);
  const shown = groups.filter(({ id }) => id === (filter.group ?? id));
  const hidden = overview.forbiddenKinds.length > 0 && (
    <p class="notice tone-idle">
      Not shown, because you may not list and watch them: {overview.forbiddenKinds.join(', ')}.
    </p>
  );
  if (groups.every((group) => group.rows.length === 0)) {
    return (
      <>
        {hidden}
        {rows.length === 0 ? <NoWorkloads namespace={filter.namespace} /> : <NoMatch filter={filter} />}
      </>
    );
  }
  return (
    <>
      {hidden}
      {overview.unverified && <p class="notice tone-idle">The statuses may be stale, because {overview.unverified}.</p>}
      <Counters groups={groups} filter={filter} />
      {shown.map((group) => group.rows.length > 0 && <GroupTable key={group.id} {...{ group, focused }} />)}
      {shown.every((group) => group.rows.length === 0) && <NoMatch filter={filter} />}
      <p class="keys">
        <kbd>/</kbd> search <kbd>↑</kbd>
        <kbd>↓</kbd> move between rows <kbd>Enter</kbd> open
      </p>
    </>
  );
}

/** A counter shows only its group, and a second click shows all again. */
const Counters = ({ groups, filter }: { groups: Group[]; filter: OverviewFilter }): JSX.Element => (
  <ul class="summary" aria-label="Summary">
    {groups.map(({ id, title, tone, rows: { length } }) => (
      <li key={id}>
        <a
          class={`tone-${length === 0 ? 'idle' : tone}`}
          href={overviewUrl({ ...filter, group: filter.group === id ? undefined : id })}
          aria-current={filter.group === id}
          title={filter.group === id ? 'Show all groups' : 'Show only this group'}
        >
          <strong>{length.toLocaleString()}</strong> <span>{title}</span>
        </a>
      </li>
    ))}
  </ul>
);

function GroupTable({ group: { id, title, tone, rows }, focused }: { group: Group; focused?: string }): JSX.Element {
  const [limit, setLimit] = useState(limits.get(id) ?? PAGE_SIZE);
  limits.set(id, limit);
  const shown = rows.filter((row, index) => index < limit || (focused && objectUrl(row) === focused));
  return (
    <section class="group" aria-label={title}>
      <h2 class={`tone-${tone}`}>
        <Icon name={tone} />
        {title}
      </h2>
      <table class="overview">
        <Headings headings={['Name', 'State', 'Progress', 'Details', 'Time']} />
        <tbody>
          {shown.map((row) => (
            <OverviewRow key={`${row.kind}/${row.namespace}/${row.name}`} row={row} />
          ))}
        </tbody>
      </table>
      {rows.length > shown.length && (
        <button type="button" class="button more" onClick={() => setLimit(limit + PAGE_SIZE)}>
          Show more ({(rows.length - shown.length).toLocaleString()} left)
        </button>
      )}
    </section>
  );
}

const NoWorkloads = ({ namespace }: { namespace: string | undefined }): JSX.Element => (
  <Empty title="Nothing here yet">
    <p>
      GameDeployments, GameStatefulSets, PlayerGuards, Releases and VMs appear as soon as they are applied. So do
      Deployments with the annotation <code>holdfast.dev/canary</code>.
    </p>
    {namespace !== undefined && <a href={overviewUrl()}>Show all namespaces</a>}
  </Empty>
);

const NoMatch = ({ filter: { namespace } }: { filter: OverviewFilter }): JSX.Element => (
  <Empty title="Nothing matches">
    <p>
      The search covers what the rows show, and takes label selectors such as <code>team=core,ring!=test</code>.
    </p>
    <a href={overviewUrl({ namespace })}>Clear the filters</a>
  </Empty>
);

/** `/` goes to the search. From there, the arrow keys move between the rows. */
function useOverviewKeys(): void {
  useEffect(() => {
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
}

function onKey(event: KeyboardEvent): void {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey || !(target instanceof HTMLElement)) return;
  const search = document.querySelector<HTMLElement>('input[type=search]');
  const order = [search, ...document.querySelectorAll<HTMLElement>('.row-link')];
  const index = order.indexOf(target);
  const offset = { ArrowDown: 1, ArrowUp: -1 }[key];
  const isSearchKey = key === '/' && !target.matches('input, select');
  const next = isSearchKey ? search : offset && index >= 0 ? order[index + offset] : undefined;
  if (!next) return;
  event.preventDefault();
  next.focus();
}
