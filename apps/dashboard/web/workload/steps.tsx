import type { JSX } from 'preact';
import type { Tone } from '../../protocol/pages.ts';
import type { StepRow, WorkloadPage } from '../../protocol/workload-page.ts';
import { Sender } from '../object/activity.tsx';
import { Card } from '../parts/card.tsx';
import { Icon } from '../parts/icon.tsx';
import { Message } from '../parts/message.tsx';

export function Steps({ page: { steps, status, backgroundHook } }: { page: WorkloadPage }): JSX.Element {
  const hasBegun = steps.some(({ state }) => state !== 'pending');
  const note = [!hasBegun && 'For the next rollout', backgroundHook && `Background hook \`${backgroundHook}\``];
  const toneOf = ({ state }: StepRow): Tone =>
    (({ done: 'healthy', skipped: 'idle', past: 'idle', current: status.tone, pending: 'idle' }) as const)[state];
  return (
    <Card title="Steps" note={<Message text={note.filter(Boolean).join(' · ')} />}>
      <ol class="steps">
        {steps.map((step, index) => (
          <li
            key={index}
            class={`${step.state} tone-${toneOf(step)}`}
            aria-current={step.state === 'current' && 'step'}
          >
            <span class="step-head">
              {step.state !== 'pending' && <Icon name={toneOf(step)} />}
              {index < steps.length - 1 ? `Step ${index}` : 'Then'}
              {step.state !== 'pending' && (
                <span>
                  {{ done: 'Done', skipped: 'Hook skipped', past: 'Past', current: status.label }[step.state]}
                </span>
              )}
            </span>
            {step.parts.map((part) => (
              <span key={part}>
                <Message text={part} />
              </span>
            ))}
            {step.command && (
              <span class="secondary sentence">
                {step.command.what}
                <Sender entry={step.command} />
              </span>
            )}
          </li>
        ))}
      </ol>
    </Card>
  );
}
