import type { JSX } from 'preact';
import type { Badge } from '../../protocol/pages.ts';
import type { StepRow, WorkloadPage } from '../../protocol/workload-page.ts';
import { Sender } from '../object/activity.tsx';
import { Card } from '../parts/card.tsx';
import { Icon } from '../parts/icon.tsx';
import { Message } from '../parts/message.tsx';

const BADGES: Readonly<Record<Exclude<StepRow['state'], 'current'>, Badge>> = {
  done: { tone: 'healthy', label: 'Done' },
  skipped: { tone: 'idle', label: 'Skipped' },
  past: { tone: 'idle', label: 'Past' },
  pending: { tone: 'idle', label: '' },
};

export function Steps({ page: { steps, status, backgroundHook } }: { page: WorkloadPage }): JSX.Element {
  const hasBegun = steps.some(({ state }) => state !== 'pending');
  const note = [!hasBegun && 'For the next rollout', backgroundHook && `Background hook \`${backgroundHook}\``];
  const badgeOf = ({ state, passedFailure }: StepRow): Badge => {
    if (state === 'current') return status;
    return passedFailure ? { tone: 'failed', label: 'Skipped after a failure' } : BADGES[state];
  };
  return (
    <Card title="Steps" note={<Message text={note.filter(Boolean).join(' · ')} />}>
      <ol class="steps">
        {steps.map((step, index) => (
          <li
            key={index}
            class={`${step.state} tone-${badgeOf(step).tone}`}
            aria-current={step.state === 'current' && 'step'}
          >
            <span class="step-head">
              {step.state !== 'pending' && <Icon name={badgeOf(step).tone} />}
              {index < steps.length - 1 ? `Step ${index}` : 'Then'}
              {step.state !== 'pending' && <span>{badgeOf(step).label}</span>}
            </span>
            {step.parts.map((part) => (
              <span key={part}>
                <Message text={part} />
              </span>
            ))}
            {step.commands.map((command, position) => (
              <span key={position} class="secondary sentence">
                {command.verb}
                <Sender entry={command} />
              </span>
            ))}
          </li>
        ))}
      </ol>
    </Card>
  );
}
