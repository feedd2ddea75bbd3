import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import type { Action, ObjectPage } from '../../protocol/pages.ts';
import { Facts } from '../parts/facts.tsx';
import { Message } from '../parts/message.tsx';
import { Dialog } from './dialog.tsx';

interface ConfirmationProps {
  action: Action;
  page: ObjectPage;
  isLive: boolean;
  onConfirm(reason: string | undefined): void;
  onCancel(): void;
}

export function Confirmation({ action, page, isLive, onConfirm, onCancel }: ConfirmationProps): JSX.Element {
  const reason = useRef<HTMLInputElement>(null);
  // The command is bound to what was on screen at the click, so the dialog must not follow the page.
  const { subject = [] } = useRef(page).current;
  const { label, consequence, step, stage, emphasis } = action;
  const position = stage !== undefined ? `, at stage ${stage}` : step !== undefined ? `, at step ${step}` : '';
  return (
    <Dialog
      {...{ target: page, position, onCancel }}
      title={`${label.includes(' ') ? `${label} for` : label} ${page.name}?`}
      confirm={{ label, isDanger: emphasis === 'danger', isOff: !isLive }}
      onConfirm={() => onConfirm(reason.current?.value.trim() || undefined)}
    >
      <p id="dialog-text">
        <Message text={consequence ?? ''} />
      </p>
      {subject.length > 0 && <Facts facts={subject} />}
      <label class="field">
        <span>Reason (optional)</span>
        <input ref={reason} maxLength={1024} autoComplete="off" placeholder="Recorded with your name" />
      </label>
    </Dialog>
  );
}
