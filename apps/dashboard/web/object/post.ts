/** Sends a command, an edit or the request for an audit. */
import type { AuditBody, AuditReply, CommandBody, EditBody, EditPreview, EditReply } from '../../protocol/api.ts';
import { BASE_PATH } from '../base-path.ts';
import { authorizationHeaders } from '../session.ts';

/** Whoever gave up waiting, a proxy or the dashboard, does not know what became of the request. */
const NO_ANSWER_STATUSES: readonly number[] = [502, 504];

export interface Result {
  outcome: 'applied' | 'failed' | 'no answer';
  message: string;
  preview?: EditPreview;
  audit?: AuditReply['audit'];
}

export async function post(path: string, body: CommandBody | EditBody | AuditBody): Promise<Result> {
  try {
    const response = await fetch(`${BASE_PATH}${path}`, {
      method: 'POST',
      headers: { ...authorizationHeaders(), 'content-type': 'application/json' },
      body: JSON.stringify(body),
      redirect: 'error',
    });
    // A proxy's error is not JSON.
    const reply = (await response.json().catch(() => undefined)) as Partial<EditReply & AuditReply> | undefined;
    const message = reply?.message ?? `The server answered with status ${response.status}`;
    if (NO_ANSWER_STATUSES.includes(response.status)) return { outcome: 'no answer', message };
    return { outcome: response.ok ? 'applied' : 'failed', message, preview: reply?.preview, audit: reply?.audit };
  } catch {
    return { outcome: 'no answer', message: 'The connection was lost' };
  }
}
