/** Builds a page again whenever its objects change, and yields the differences. */
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import { reviewSelf } from '../../../kubernetes/self-review.ts';
import type { PageEvent } from '../protocol/api.ts';
import { createPatch } from '../protocol/merge-patch.ts';
import type { Content, PageState } from '../protocol/page-state.ts';
import type { PageContext } from './context.ts';
import { askFreshness } from './freshness.ts';
import { buildGuardPage } from './guard.ts';
import { parseNamespace, parseTarget } from './input.ts';
import { buildOverview } from './overview.ts';
import { buildReleasePage } from './release/page.ts';
import { PageSources, type Sources } from './sources.ts';
import { buildVmPage } from './vm/page.ts';
import { buildWorkloadPage } from './workload/page.ts';

type Page = (sources: Sources) => Content | undefined | Promise<Content | undefined>;

const MIN_INTERVAL_MS = 50;
const LOADING_INTERVAL_MS = 10;
/** After a build, the stream rests this many times as long, so that a busy page cannot take a whole core. */
const REST_FACTOR = 4;
const HEALTH_INTERVAL_MS = 1_000;
/** Some states depend on the time, and refused watches are tried again during a build. */
const MAX_INTERVAL_MS = 5_000;

/** Ends, with all its watches, when `signal` is aborted. @throws UserFacingError at once if the query is invalid. */
export function streamPage(
  context: PageContext,
  query: URLSearchParams,
  signal: AbortSignal,
): AsyncGenerator<PageEvent> {
  return follow(context, choosePage(context, query), query.get('namespace') ?? undefined, signal);
}

function choosePage(context: PageContext, query: URLSearchParams): Page {
  const { kind, namespace, name, ...rest } = Object.fromEntries(query);
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined) throw new UserFacingError('The query takes only kind, namespace and name');
  if (kind === undefined && name === undefined) {
    const scope = namespace === undefined ? undefined : parseNamespace(namespace);
    return (sources) => buildOverview(sources, scope, context.defaultNamespace);
  }
  const key = parseTarget({ kind, namespace, name });
  if (key.kind === 'Release') return (sources) => buildReleasePage(sources, key, context);
  if (key.kind === 'ComputeNode') return (sources) => buildVmPage(sources, key, context);
  if (key.kind === 'PlayerGuard') return (sources) => buildGuardPage(sources, key);
  const workload = { ...key, kind: key.kind };
  return (sources) => buildWorkloadPage(sources, workload, context);
}

async function* follow(
  { client, cluster }: PageContext,
  page: Page,
  namespace: string | undefined,
  signal: AbortSignal,
): AsyncGenerator<PageEvent> {
  const changes = new ChangeSignal(signal);
  const sources = new PageSources(client, () => changes.notify());
  const build = async (): Promise<PageState> => {
    const user = sources.ask('user', async () => (await reviewSelf(client)).user);
    const content = await sources.build(page).catch(describeFault);
    const down = askFreshness(sources, namespace)?.outage;
    // A button would only create a Command that expires.
    const offered = down && content && 'actions' in content ? { ...content, actions: [] } : content;
    return { cluster, user, content: offered, outage: sources.findOutage(), down };
  };
  try {
    let state = await build();
    yield { type: 'snapshot', state, nowMs: Date.now() };
    for (;;) {
      const hasChanged = await changes.wait(HEALTH_INTERVAL_MS);
      if (signal.aborted) return;
      const isDue = hasChanged || Date.now() - sources.nowMs >= MAX_INTERVAL_MS;
      const startedAt = performance.now();
      const next = isDue ? await build() : { ...state, outage: sources.findOutage() };
      const patch = createPatch(state, next);
      // Someone waits for a page that is still loading, and only a few builds precede it.
      const restMs =
        next.content === undefined
          ? LOADING_INTERVAL_MS
          : Math.max(MIN_INTERVAL_MS, REST_FACTOR * (performance.now() - startedAt));
      state = next;
      if (patch === undefined && !hasChanged) continue;
      if (patch !== undefined) yield { type: 'patch', patch };
      await pause(restMs, signal);
    }
  } finally {
    sources.close();
  }
}

/** Ending the stream would only make the browser reconnect. The page recovers when the object changes. */
const describeFault = (error: unknown): Content => ({
  type: 'problem',
  reason: 'unreadable',
  message: `The fields of an object are not as expected: ${formatErrorLine(error)}`,
});

/** Remembers a change until it is waited for. */
class ChangeSignal {
  #hasChanged = false;
  #wake: (() => void) | undefined;

  constructor(signal: AbortSignal) {
    signal.addEventListener('abort', () => this.notify(), { once: true });
  }

  notify(): void {
    this.#hasChanged = true;
    this.#wake?.();
  }

  /** Returns false on timeout. */
  async wait(timeoutMs: number): Promise<boolean> {
    if (!this.#hasChanged) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout(resolve, timeoutMs);
      this.#wake = resolve;
      await promise;
      clearTimeout(timer);
    }
    const hasChanged = this.#hasChanged;
    this.#hasChanged = false;
    return hasChanged;
  }
}
