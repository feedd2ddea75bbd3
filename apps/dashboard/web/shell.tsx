/** What surrounds every page: the header, and what the user must know about the connection. */
import type { JSX } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import type { Badge } from '../protocol/pages.ts';
import type { LivePage } from './live-page.ts';
import logo from './logo.svg';
import { Empty } from './parts/empty.tsx';
import { Icon } from './parts/icon.tsx';
import { Message } from './parts/message.tsx';
import { formatTime } from './parts/time.tsx';
import { overviewUrl } from './routes.ts';
import { readSetting, writeSetting } from './session.ts';

const THEME_KEY = 'holdfast.theme';

export function Header({ page }: { page: LivePage }): JSX.Element {
  const badge = describeConnection(page);
  return (
    <header class="top">
      <a class="brand" href={overviewUrl()}>
        <img src={logo} alt="" width={26} height={26} />
        Holdfast
      </a>
      {page.cluster && (
        <span class="top-cluster" title={page.cluster}>
          <span class="visually-hidden">Cluster </span>
          {page.cluster}
        </span>
      )}
      <span class={`connection tone-${badge?.tone}`}>
        {badge && <Icon name={badge.tone} />}
        {badge?.label}
      </span>
      {page.user && (
        <span class="top-user" title={page.user}>
          <span class="visually-hidden">Signed in as </span>
          {page.user}
        </span>
      )}
      <ThemeButton />
    </header>
  );
}

function describeConnection({ connection, outage, down }: LivePage): Badge | undefined {
  const { state } = connection;
  // The address is at fault, which the page says.
  if (state === 'refused' && connection.status === 400) return undefined;
  if (state === 'lost' || state === 'refused') return { tone: 'failed', label: 'Disconnected' };
  if (outage !== undefined) return { tone: 'failed', label: 'Out of date' };
  if (down) return { tone: 'failed', label: down.reason === 'NoLeader' ? 'No controller' : 'No Temporal' };
  return state === 'live' ? { tone: 'healthy', label: 'Live' } : { tone: 'queued', label: 'Connecting' };
}

function ThemeButton(): JSX.Element {
  const [chosen, setChosen] = useState(readSetting(THEME_KEY));
  useLayoutEffect(() => {
    if (chosen !== undefined) document.documentElement.dataset.theme = chosen;
  }, [chosen]);
  const isDark = chosen === undefined ? matchMedia('(prefers-color-scheme: dark)').matches : chosen === 'dark';
  const other = isDark ? 'light' : 'dark';
  const choose = (): void => {
    writeSetting(THEME_KEY, other);
    setChosen(other);
  };
  const label = `Use the ${other} theme`;
  return (
    <button type="button" class="icon-button" onClick={choose} aria-label={label} title={label}>
      <Icon name={other} />
    </button>
  );
}

export function ConnectionBanner({ page }: { page: LivePage }): JSX.Element | null {
  const [title, text] = describeTrouble(page) ?? [];
  if (title === undefined) return null;
  return (
    <div class="notice banner tone-failed" role="alert">
      <Icon name="failed" />
      <p>
        <strong>{title}.</strong> {text}
      </p>
    </div>
  );
}

function describeTrouble({ connection, outage, down, content }: LivePage): [title: string, text: string] | undefined {
  if (connection.state === 'refused') return undefined;
  const text = `${content ? 'This page may be out of date, so its buttons are off. ' : ''}Reconnecting…`;
  if (connection.state === 'lost') {
    const title = `Connection to the dashboard lost at ${formatTime(new Date(connection.sinceMs).toISOString())}`;
    return [title, connection.cause ? `${connection.cause}. ${text}` : text];
  }
  if (outage !== undefined) return [outage, text];
  return down && [down.message, 'Statuses may be out of date. No command can be delivered, so none is offered.'];
}

export const SignInNeeded = ({ message }: { message: string }): JSX.Element => (
  <Empty title="You are not signed in" isPage>
    <p>
      <Message text={message} />.
    </p>
    <button type="button" class="button" onClick={() => location.reload()}>
      Reload
    </button>
  </Empty>
);
