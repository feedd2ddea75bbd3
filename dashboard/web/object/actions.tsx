/** The command buttons. A command keeps the meaning that was on screen when its button was pressed. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { COMMANDS_PATH, type CommandBody } from '../../protocol/api.ts';
import type { Action, ObjectPage } from '../../protocol/pages.ts';
import { readMessage } from '../events.ts';
import { Icon } from '../parts/icon.tsx';
import { Message } from '../parts/message.tsx';
import { authorizationHeaders } from '../session.ts';
import { Confirmation } from './confirmation.tsx';

const SUCCESS_SHOWN_MS = 10_000;

interface Result {
  isApplied: boolean;
  title: string;
  message: string;
}

export function Actions({ page, isLive }: { page: ObjectPage; isLive: boolean }): JSX.Element {
  const [asking, setAsking] = useState<Action>();
  const [sending, setSending] = useState<Action>();
  const [result, setResult] = useState<Result>();
  // After a reconnect, the buttons stay until the permissions are known again, and so keep the focus.
  const offered = useRef<Action[]>([]);
  offered.current = page.actions ?? offered.current;
  const send = async (action: Action, reason?: string): Promise<void> => {
    setAsking(undefined);
    setResult(undefined);
    setSending(action);
    setResult(await post(page, action, reason));
    setSending(undefined);
  };
  // Not `disabled`, which would take the focus away.
  const isOff = !isLive || page.actions === undefined || sending !== undefined;
  const press = (action: Action, { detail: clicks }: MouseEvent): void => {
    // The second click of a double click could land on the button of the next step.
    if (clicks > 1 || isOff) return;
    if (action.consequence === undefined) void send(action);
    else setAsking(action);
  };
  return (
    <>
      <div class="actions">
        {page.isReadOnly && <span class="secondary">Read-only: you may not send commands here</span>}
        {offered.current.map((action) => (
          <button
            key={JSON.stringify(action)}
            type="button"
            class={`button ${action.emphasis ?? ''}`}
            aria-disabled={isOff}
            aria-busy={sending?.verb === action.verb}
            onClick={(event) => press(action, event)}
          >
            {action.label}
          </button>
        ))}
      </div>
      {asking && (
        <Confirmation
          {...{ action: asking, target: page, isLive }}
          onConfirm={(reason) => void send(asking, reason)}
          onCancel={() => setAsking(undefined)}
        />
      )}
      {result && <Toast result={result} onClose={() => setResult(undefined)} />}
    </>
  );
}

async function post({ kind, namespace, name, uid }: ObjectPage, action: Action, reason?: string): Promise<Result> {
  const { label } = action;
  const body: CommandBody = { target: { kind, namespace, name }, uid, action, reason };
  try {
    const response = await fetch(COMMANDS_PATH, {
      method: 'POST',
      headers: { ...authorizationHeaders(), 'content-type': 'application/json' },
      body: JSON.stringify(body),
      redirect: 'error',
    });
    const title = `${label}: ${response.ok ? 'applied' : 'failed'}`;
    return { isApplied: response.ok, title, message: await readMessage(response) };
  } catch {
    const message =
      'The connection was lost, and the command may have been applied. Check the page before you repeat it';
    return { isApplied: false, title: `${label}: no answer`, message };
  }
}

/** A failure stays until it is dismissed. */
function Toast({ result, onClose }: { result: Result; onClose(): void }): JSX.Element {
  const { isApplied, title, message } = result;
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => {
    // The pressed button may be gone, which would send the keyboard back to the top of the page.
    if (document.activeElement === document.body) element.current?.closest('section')?.focus({ preventScroll: true });
    const timer = isApplied ? setTimeout(onClose, SUCCESS_SHOWN_MS) : undefined;
    return () => clearTimeout(timer);
  }, [result]);
  const tone = isApplied ? 'healthy' : 'failed';
  return (
    <div ref={element} class={`notice toast tone-${tone}`} role={isApplied ? 'status' : 'alert'}>
      <Icon name={tone} />
      <p>
        <strong>{title}</strong>
        <br />
        <Message text={message} />
      </p>
      <button type="button" class="icon-button" aria-label="Dismiss" onClick={onClose}>
        <Icon name="close" />
      </button>
    </div>
  );
}
