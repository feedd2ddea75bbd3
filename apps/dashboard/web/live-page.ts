/** Keeps the state of one page current, and reconnects by itself. */
import { useEffect, useState } from 'preact/hooks';
import { applyPatch } from '../protocol/merge-patch.ts';
import type { Content, PageState } from '../protocol/page-state.ts';
import { setServerTime } from './clock.ts';
import { Refusal, readEvents } from './events.ts';

const FIRST_RETRY_MS = 500;
const MAX_RETRY_MS = 5_000;

export type Connection =
  | { state: 'connecting' | 'live' }
  | { state: 'lost'; sinceMs: number; cause?: string }
  | { state: 'refused'; status: number; message: string };

/** While the connection is not live, `content` is the last that was. */
export interface LivePage extends PageState {
  connection: Connection;
}

type Update = (change: (page: LivePage) => LivePage) => void;

/** `query` selects the page. Undefined opens no stream. */
export function useLivePage(query: string | undefined): LivePage {
  const [current, setCurrent] = useState<{ query?: string; page: LivePage }>({
    page: { connection: { state: 'connecting' } },
  });
  const pageFor = ({ query: currentQuery, page }: typeof current): LivePage =>
    currentQuery === query ? page : { user: page.user, cluster: page.cluster, connection: { state: 'connecting' } };
  const isVisible = useIsVisible();
  useEffect(() => {
    // A browser opens six connections to a server at most, so hidden tabs give theirs up.
    if (query === undefined || !isVisible) return undefined;
    const stop = new AbortController();
    const update: Update = (change) => {
      if (!stop.signal.aborted) setCurrent((before) => ({ query, page: change(pageFor(before)) }));
    };
    update((page) => ({ ...page, connection: { state: 'connecting' } }));
    void follow(query, stop.signal, update);
    return () => stop.abort();
  }, [query, isVisible]);
  return pageFor(current);
}

async function follow(query: string, signal: AbortSignal, update: Update): Promise<void> {
  let retryMs = FIRST_RETRY_MS;
  while (!signal.aborted) {
    let state: PageState = {};
    try {
      await readEvents(query, signal, (event) => {
        if (event.type === 'snapshot') setServerTime(event.nowMs);
        const next = event.type === 'snapshot' ? event.state : (applyPatch(state, event.patch) as PageState);
        state = next;
        update((page) => merge(page, next));
      });
      // A shared dashboard ends each stream after a while, to check the user's access again.
      update((page) => ({ ...page, connection: { state: 'connecting' } }));
    } catch (error) {
      update((page) => ({ ...page, connection: describeLoss(error, page.connection) }));
      if (error instanceof Refusal) return;
    }
    retryMs = state.content === undefined ? Math.min(2 * retryMs, MAX_RETRY_MS) : FIRST_RETRY_MS;
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}

function merge(page: LivePage, state: PageState): LivePage {
  const { user = page.user, cluster, outage, down, content } = state;
  if (content !== undefined)
    return { user, cluster, outage, down, content: keepSections(page.content, content), connection: { state: 'live' } };
  const connection: Connection =
    page.connection.state === 'lost' && !outage ? page.connection : { state: 'connecting' };
  return { user, cluster, outage, down, content: page.content, connection };
}

/** After a reconnect, a section keeps its data until it has loaded again, so that the page does not jump. */
function keepSections(before: Content | undefined, after: Content): Content {
  if (before === undefined || !('uid' in before) || !('uid' in after) || before.uid !== after.uid) return after;
  const old = new Map(Object.entries(before));
  const kept = Object.entries(after).filter(([key, value]) => value?.state === 'loading' && old.has(key));
  return { ...after, ...Object.fromEntries(kept.map(([key]) => [key, old.get(key)])) };
}

function describeLoss(error: unknown, before: Connection): Connection {
  if (error instanceof Refusal) return { state: 'refused', status: error.status, message: error.message };
  const sinceMs = before.state === 'lost' ? before.sinceMs : Date.now();
  // A TypeError is the browser's own, and says only that the request has failed.
  return {
    state: 'lost',
    sinceMs,
    cause: error instanceof Error && !(error instanceof TypeError) ? error.message : undefined,
  };
}

function useIsVisible(): boolean {
  const [isVisible, setIsVisible] = useState(!document.hidden);
  useEffect(() => {
    const onChange = (): void => setIsVisible(!document.hidden);
    document.addEventListener('visibilitychange', onChange);
    return () => document.removeEventListener('visibilitychange', onChange);
  }, []);
  return isVisible;
}
