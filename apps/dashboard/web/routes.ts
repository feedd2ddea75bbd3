/** The URL holds the page and its filters, so that every view can be bookmarked and shared. */
import { useEffect, useState } from 'preact/hooks';
import { TARGET_KINDS, type TargetKey } from '../protocol/pages.ts';
import { BASE_PATH } from './base-path.ts';

export interface OverviewFilter {
  namespace?: string;
  search?: string;
  kind?: string;
  group?: string;
}

export type Route =
  { page: 'overview'; filter: OverviewFilter } | { page: 'object'; key: TargetKey } | { page: 'unknown' };

export const objectUrl = ({ kind, namespace, name }: TargetKey): string =>
  `${BASE_PATH}/ns/${encodeURIComponent(namespace)}/${kind.toLowerCase()}/${encodeURIComponent(name)}`;

export function overviewUrl({ namespace, search, kind, group }: OverviewFilter = {}): string {
  const entries = Object.entries({ namespace, kind, group, q: search }).filter(
    (entry): entry is [string, string] => !!entry[1],
  );
  return `${BASE_PATH}/${entries.length === 0 ? '' : `?${new URLSearchParams(entries)}`}`;
}

/** Where the user left the overview. It is kept in the history, with that entry and those that follow from it. */
interface Place {
  filter: OverviewFilter;
  scrollY: number;
}

export const readPlace = (): Place | undefined => history.state ?? undefined;

function parseRoute({ pathname: fullPath, searchParams }: URL): Route {
  const pathname = fullPath.slice(BASE_PATH.length) || '/';
  const read = (name: string): string | undefined => searchParams.get(name) || undefined;
  if (pathname === '/')
    return {
      page: 'overview',
      filter: { namespace: read('namespace'), search: read('q'), kind: read('kind'), group: read('group') },
    };
  const [, namespace, kindName, name] = /^\/ns\/([^/]+)\/([^/]+)\/([^/]+)\/?$/.exec(pathname) ?? [];
  const kind = TARGET_KINDS.find((each) => each.toLowerCase() === kindName);
  return kind && namespace && name ? { page: 'object', key: { kind, namespace, name } } : { page: 'unknown' };
}

/** With `replace`, Back skips the current address, as it should while someone types. */
export function navigate(url: string, { replace, place }: { replace?: boolean; place?: Place } = {}): void {
  if (replace) history.replaceState(place, '', url);
  else history.pushState(place, '', url);
  dispatchEvent(new PopStateEvent('popstate'));
}

export function useRoute(): Route {
  const [href, setHref] = useState(location.href);
  useEffect(() => {
    const onChange = (): void => setHref(location.href);
    addEventListener('popstate', onChange);
    addEventListener('click', followLink);
    return () => {
      removeEventListener('popstate', onChange);
      removeEventListener('click', followLink);
    };
  }, []);
  return parseRoute(new URL(href));
}

function followLink(event: MouseEvent): void {
  const link = event.target instanceof Element ? event.target.closest('a') : null;
  const isPlainClick = event.button === 0 && !(event.metaKey || event.ctrlKey || event.shiftKey || event.altKey);
  if (link === null || !isPlainClick || link.target !== '' || link.origin !== location.origin || link.hash) return;
  event.preventDefault();
  const from = parseRoute(new URL(location.href));
  const place = from.page === 'overview' ? { filter: from.filter, scrollY } : readPlace();
  history.replaceState(place, '');
  navigate(link.href, { place });
  scrollTo(0, 0);
}
