import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Content } from '../protocol/page-state.ts';
import { GuardView } from './guard/guard.tsx';
import { type LivePage, useLivePage } from './live-page.ts';
import { ObjectFallback } from './object/frame.tsx';
import { Overview } from './overview/overview.tsx';
import { Empty } from './parts/empty.tsx';
import { ReleaseView } from './release/release.tsx';
import { overviewUrl, type Route, useRoute } from './routes.ts';
import { ConnectionBanner, Header, SignInNeeded } from './shell.tsx';
import { VmView } from './vm/vm.tsx';
import { WorkloadView } from './workload/workload.tsx';

export function App(): JSX.Element {
  const route = useRoute();
  const page = useLivePage(toQuery(route));
  const main = useRef<HTMLElement>(null);
  const title =
    route.page === 'object' ? `${route.key.name} · ${route.key.kind} in ${route.key.namespace}` : 'Overview';
  useEffect(() => {
    const isFirstPage = document.title === 'Holdfast';
    document.title = `${title} · Holdfast`;
    // As after a page load, the keyboard and a screen reader start at the top.
    if (!isFirstPage) main.current?.focus({ preventScroll: true });
  }, [title]);
  return (
    <>
      <a class="skip-link" href="#main">
        Skip to the content
      </a>
      <Header page={page} />
      <main id="main" ref={main} tabIndex={-1}>
        <ConnectionBanner page={page} />
        <View route={route} page={page} />
      </main>
    </>
  );
}

function toQuery(route: Route): string | undefined {
  if (route.page === 'unknown') return undefined;
  if (route.page === 'object') return new URLSearchParams({ ...route.key }).toString();
  const { namespace } = route.filter;
  return new URLSearchParams(namespace === undefined ? {} : { namespace }).toString();
}

function View({ route, page }: { route: Route; page: LivePage }): JSX.Element {
  const { connection, outage } = page;
  if (route.page === 'unknown') {
    return (
      <Empty title="There is no such page" isPage>
        <a href={overviewUrl()}>Go to the overview</a>
      </Empty>
    );
  }
  if (connection.state === 'refused' && connection.status !== 400) return <SignInNeeded message={connection.message} />;
  const content: Content | undefined =
    connection.state === 'refused'
      ? { type: 'problem', reason: 'notFound', message: connection.message }
      : page.content;
  if (route.page === 'overview') return <Overview filter={route.filter} content={content} />;
  const isLive = connection.state === 'live' && outage === undefined;
  switch (content?.type) {
    case 'workload':
      return <WorkloadView key={content.uid} page={content} isLive={isLive} />;
    case 'release':
      return <ReleaseView key={content.uid} page={content} isLive={isLive} />;
    case 'vm':
      return <VmView key={content.uid} page={content} isLive={isLive} />;
    case 'guard':
      return <GuardView key={content.uid} page={content} isLive={isLive} />;
    default:
      return <ObjectFallback target={route.key} problem={content?.type === 'problem' ? content : undefined} />;
  }
}
