import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { AUDIT_PATH, type AuditBody, type AuditReply } from '../../protocol/api.ts';
import type { TargetKey } from '../../protocol/pages.ts';
import { useNow } from '../clock.ts';
import { Card, Hint } from '../parts/card.tsx';
import { Message } from '../parts/message.tsx';
import { Table } from '../parts/table.tsx';
import { formatTime } from '../parts/time.tsx';
import { post } from './post.ts';

const PERIODS = Object.entries({ 'Last hour': 3_600_000, 'Last day': 86_400_000, 'Last week': 604_800_000, All: 0 });

export function AuditCard({ target: { kind, namespace, name } }: { target: TargetKey }): JSX.Element {
  const nowMs = useNow();
  const [audit, setAudit] = useState<AuditReply['audit']>();
  const [problem, setProblem] = useState('');
  const [isBusy, setIsBusy] = useState(false);
  async function load(range: Omit<AuditBody, 'target'>): Promise<void> {
    if (isBusy) return;
    setIsBusy(true);
    const { audit: page, message } = await post(AUDIT_PATH, { target: { kind, namespace, name }, ...range });
    const earlier = range.after === undefined ? undefined : audit;
    setAudit(page ? { ...page, entries: [...(earlier?.entries ?? []), ...page.entries] } : earlier);
    setProblem(message);
    setIsBusy(false);
  }
  const button = (label: string, range: Omit<AuditBody, 'target'>): JSX.Element => (
    <button key={label} type="button" class="button" aria-disabled={isBusy} onClick={() => void load(range)}>
      {label}
    </button>
  );
  const keptSince = audit?.retention && formatTime(new Date(audit.retention.sinceMs).toISOString());
  return (
    <Card title="Audit" note={keptSince && `complete since ${keptSince}`}>
      <div class="stack audit" aria-busy={isBusy}>
        <div class="audit-buttons">
          {PERIODS.map(([label, ms]) => button(label, ms ? { since: new Date(nowMs - ms).toISOString() } : {}))}
        </div>
        {audit?.entries.length ? (
          <Table label="Audit entries, oldest first" headings={['Time', 'What']}>
            {audit.entries.map(({ position, time, message, details = [] }) => (
              <tr key={position}>
                <th scope="row">{formatTime(time)}</th>
                <td class="wraps">
                  <Message text={message} />
                  {details.map((line, index) => (
                    <span key={index} class="secondary">
                      <Message text={line} />
                    </span>
                  ))}
                </td>
              </tr>
            ))}
          </Table>
        ) : (
          !audit?.next &&
          !problem && <Hint>{audit ? 'No entries in this period.' : 'Choose a period to see who did what.'}</Hint>
        )}
        {problem && <p role="alert">Not available: {problem}</p>}
        {audit?.next && <div class="audit-buttons">{button('Show later entries', { after: audit.next })}</div>}
      </div>
    </Card>
  );
}
