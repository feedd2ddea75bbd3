import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Action, TargetKey } from '../../protocol/pages.ts';
import { Message } from '../parts/message.tsx';

interface ConfirmationProps {
  action: Action;
  target: TargetKey;
  isLive: boolean;
  onConfirm(reason: string | undefined): void;
  onCancel(): void;
}

export function Confirmation({ action, target, isLive, onConfirm, onCancel }: ConfirmationProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const reason = useRef<HTMLInputElement>(null);
  const cancel = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    // A key that is still held down must not confirm.
    cancel.current?.focus();
  }, []);
  const confirm = (event: Event): void => {
    event.preventDefault();
    onConfirm(reason.current?.value.trim() || undefined);
  };
  const { label, consequence, step, emphasis } = action;
  const position = step === undefined ? '' : `, at ${target.kind === 'Release' ? 'stage' : 'step'} ${step}`;
  return (
    <dialog
      ref={dialog}
      class="dialog"
      aria-labelledby="dialog-title"
      aria-describedby="dialog-text"
      onClose={onCancel}
    >
      <form onSubmit={confirm}>
        <h2 id="dialog-title">
          {label.includes(' ') ? `${label} for` : label} {target.name}?
        </h2>
        <p class="secondary">
          {target.kind} in {target.namespace}
          {position}
        </p>
        <p id="dialog-text">
          <Message text={consequence ?? ''} />
        </p>
        <label class="field">
          <span>Reason (optional)</span>
          <input ref={reason} maxLength={1024} autoComplete="off" placeholder="Recorded with your name" />
        </label>
        <div class="actions">
          <button ref={cancel} type="button" class="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button type="submit" class={`button primary ${emphasis === 'danger' ? 'danger' : ''}`} disabled={!isLive}>
            {label}
          </button>
        </div>
      </form>
    </dialog>
  );
}
