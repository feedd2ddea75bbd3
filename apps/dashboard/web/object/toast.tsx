import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { Icon } from '../parts/icon.tsx';
import { Message } from '../parts/message.tsx';
import type { Result } from './post.ts';

const SUCCESS_SHOWN_MS = 10_000;
const TONES = { applied: 'healthy', failed: 'failed', 'no answer': 'waiting' } as const;

export interface Report extends Result {
  /** Of the button. */
  label: string;
}

/** Anything but a success stays until it is dismissed. */
export function Toast({ report, onClose }: { report: Report; onClose(): void }): JSX.Element {
  const { label, outcome, message } = report;
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => {
    // The pressed button may be gone, which would send the keyboard back to the top of the page.
    if (document.activeElement === document.body) element.current?.closest('section')?.focus({ preventScroll: true });
    const timer = outcome === 'applied' ? setTimeout(onClose, SUCCESS_SHOWN_MS) : undefined;
    return () => clearTimeout(timer);
  }, [report]);
  return (
    <div ref={element} class={`notice toast tone-${TONES[outcome]}`} role={outcome === 'applied' ? 'status' : 'alert'}>
      <Icon name={outcome === 'no answer' ? 'warning' : TONES[outcome]} />
      <p>
        <strong>
          {label}: {outcome}
        </strong>
        {outcome === 'no answer' && (
          <span class="toast-line">It may still act. Check the page before you repeat it.</span>
        )}
        {message !== '' && (
          <span class="toast-line">
            <Message text={message} />
          </span>
        )}
      </p>
      <button type="button" class="icon-button" aria-label="Dismiss" onClick={onClose}>
        <Icon name="close" />
      </button>
    </div>
  );
}
