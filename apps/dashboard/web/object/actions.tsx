/** The buttons that act on an object. A command keeps the meaning that was on screen when its button was pressed. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { COMMANDS_PATH, type CommandBody, EDITS_PATH, type EditBody } from '../../protocol/api.ts';
import { type Action, type Edit, meaningOf, type ObjectPage } from '../../protocol/pages.ts';
import { Facts } from '../parts/facts.tsx';
import { Message } from '../parts/message.tsx';
import { Dialog, ReasonField } from './dialog.tsx';
import { EditDialog } from './edit-dialog.tsx';
import { post } from './post.ts';
import { type Report, Toast } from './toast.tsx';

type Offer = { action: Action } | { edit: Edit };

export interface Controls {
  /** Draws a button. Any part of the page can, and they share one dialog and one request at a time. */
  button(offer: Offer, text?: string): JSX.Element;
  /** The open dialog, and the last result. */
  overlay: JSX.Element;
}

export function useControls(page: ObjectPage, isLive: boolean): Controls {
  const [asking, setAsking] = useState<Offer>();
  const [sending, setSending] = useState<string>();
  const [report, setReport] = useState<Report>();
  const { kind, namespace, name, uid } = page;
  const send = async (label: string, path: string, body: CommandBody | EditBody): Promise<void> => {
    setAsking(undefined);
    setReport(undefined);
    setSending(label);
    setReport({ label, ...(await post(path, body)) });
    setSending(undefined);
  };
  const command = (action: Action, reason?: string): void =>
    void send(action.label, COMMANDS_PATH, { target: { kind, namespace, name }, uid, action, reason });
  // Not `disabled`, which would take the focus away.
  const isOff = !isLive || page.actions === undefined || sending !== undefined;
  const press = (offer: Offer, { detail: clicks }: MouseEvent): void => {
    // The second click of a double click could land on the button of the next step.
    if (clicks > 1 || isOff) return;
    if ('action' in offer && offer.action.consequence === undefined) command(offer.action);
    else setAsking(offer);
  };
  const button = (offer: Offer, text?: string): JSX.Element => {
    const { label, emphasis = '' } = 'action' in offer ? offer.action : offer.edit;
    return (
      <button
        key={JSON.stringify('action' in offer ? meaningOf(offer.action) : offer)}
        type="button"
        class={`button ${emphasis}`}
        aria-disabled={isOff}
        aria-busy={sending === label}
        onClick={(event) => press(offer, event)}
      >
        {text ?? label}
      </button>
    );
  };
  const shared = { page, isLive, onCancel: (): void => setAsking(undefined) };
  const overlay = (
    <>
      {asking && 'action' in asking && (
        <Confirmation {...shared} {...asking} onConfirm={(reason) => command(asking.action, reason)} />
      )}
      {asking && 'edit' in asking && (
        <EditDialog {...shared} {...asking} onConfirm={(body) => void send(asking.edit.label, EDITS_PATH, body)} />
      )}
      {report && <Toast report={report} onClose={() => setReport(undefined)} />}
    </>
  );
  return { button, overlay };
}

export function Actions({ page, controls }: { page: ObjectPage; controls: Controls }): JSX.Element {
  // After a reconnect, the buttons stay until the permissions are known again, and so keep the focus.
  const offered = useRef(page);
  if (page.actions !== undefined) offered.current = page;
  const { actions = [], edits = [] } = offered.current;
  const toButtons = (isPrimary: boolean): JSX.Element[] =>
    edits.filter(({ emphasis }) => (emphasis === 'primary') === isPrimary).map((edit) => controls.button({ edit }));
  return (
    <>
      <div class="actions">
        {page.isReadOnly && <span class="secondary">Read-only: you may not act on this {page.kind}</span>}
        {[...toButtons(true), ...actions.map((action) => controls.button({ action })), ...toButtons(false)]}
      </div>
      {controls.overlay}
    </>
  );
}

interface ConfirmationProps {
  action: Action;
  page: ObjectPage;
  isLive: boolean;
  onConfirm(reason: string | undefined): void;
  onCancel(): void;
}

function Confirmation({ action, page, isLive, onConfirm, onCancel }: ConfirmationProps): JSX.Element {
  const reason = useRef<HTMLInputElement>(null);
  // The command is bound to what was on screen at the click, so the dialog must not follow the page.
  const { subject = [] } = useRef(page).current;
  const { label, consequence, failure, step, stage, emphasis } = action;
  const position = stage !== undefined ? `, at stage ${stage}` : step !== undefined ? `, at step ${step}` : '';
  return (
    <Dialog
      {...{ target: page, position, onCancel }}
      title={`${label.includes(' ') ? `${label} for` : label} ${page.name}?`}
      confirm={{ label, isDanger: emphasis === 'danger' || failure !== undefined, isOff: !isLive }}
      onConfirm={() => onConfirm(reason.current?.value.trim() || undefined)}
    >
      <p id="dialog-text">
        {failure && (
          <strong class="known-failure">
            <Message text={failure.message} />
          </strong>
        )}
        <Message text={consequence ?? ''} />
      </p>
      {subject.length > 0 && <Facts facts={subject} />}
      <ReasonField input={reason} />
    </Dialog>
  );
}
