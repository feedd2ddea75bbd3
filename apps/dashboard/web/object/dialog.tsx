import type { ComponentChildren, JSX, Ref } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { TargetKey } from '../../protocol/pages.ts';

interface DialogProps {
  title: string;
  target: TargetKey;
  /** Such as `, at step 1`. */
  position?: string;
  confirm: { label: string; isDanger?: boolean; isOff: boolean };
  isWide?: boolean;
  onConfirm(): void;
  onCancel(): void;
  /** One of them has the ID `dialog-text`. */
  children: ComponentChildren;
}

export function Dialog(props: DialogProps): JSX.Element {
  const { title, target, position, confirm, isWide, onConfirm, onCancel, children } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const cancel = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    // A key that is still held down must not confirm.
    cancel.current?.focus();
  }, []);
  const submit = (event: Event): void => {
    event.preventDefault();
    onConfirm();
  };
  return (
    <dialog
      ref={dialog}
      class={`dialog ${isWide ? 'wide' : ''}`}
      aria-labelledby="dialog-title"
      aria-describedby="dialog-text"
      onClose={onCancel}
    >
      <form onSubmit={submit}>
        <div>
          <h2 id="dialog-title">{title}</h2>
          <p class="secondary">
            {target.kind} in {target.namespace}
            {position}
          </p>
        </div>
        {children}
        <div class="actions">
          <button ref={cancel} type="button" class="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button type="submit" class={`button primary ${confirm.isDanger ? 'danger' : ''}`} disabled={confirm.isOff}>
            {confirm.label}
          </button>
        </div>
      </form>
    </dialog>
  );
}

export const ReasonField = ({ input }: { input: Ref<HTMLInputElement> }): JSX.Element => (
  <label class="field">
    <span>Reason (optional)</span>
    <input ref={input} maxLength={1024} autoComplete="off" placeholder="Recorded with your name" />
  </label>
);
