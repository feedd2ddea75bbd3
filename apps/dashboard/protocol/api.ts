/** The endpoints of the dashboard's server. The page ships with the server, so none of this is a public interface. */

import type { AuditPage } from '../../../core/audit/entry.ts';
import type { PageState } from './page-state.ts';
import type { Action, Edit, Fact, TargetKey } from './pages.ts';

/** GET, with `namespace` for the overview, or `kind`, `namespace` and `name` for one object. Sends `PageEvent`s. */
export const STREAM_PATH = '/api/stream';
/** POST a `CommandBody`. The response is a `Reply`, also for an error. */
export const COMMANDS_PATH = '/api/commands';
/** POST an `EditBody`. The response is an `EditReply`. */
export const EDITS_PATH = '/api/edits';
/** POST an `AuditBody`. The response is an `AuditReply`. */
export const AUDIT_PATH = '/api/audit';
/** A WebSocket, with `namespace` and `name`. */
export const CONSOLE_PATH = '/api/console';

/** A browser cannot set the headers of a WebSocket, so the token follows this prefix in a subprotocol. */
export const TOKEN_PROTOCOL_PREFIX = 'holdfast.token.';

/** An idle stream sends a comment this often, so that the page can tell silence from a lost connection. */
export const HEARTBEAT_MS = 5_000;

export type PageEvent =
  /** `nowMs` corrects for a wrong clock in the browser. */
  | { type: 'snapshot'; state: PageState; nowMs: number }
  /** A JSON merge patch of the previous state. */
  | { type: 'patch'; patch: unknown };

export interface CommandBody {
  target: TargetKey;
  /** Of the target on screen. Another object of the same name does not get the command. */
  uid: string;
  /** As it was shown. It is sent only if the target still offers exactly this. */
  action: Action;
  reason?: string;
}

export interface Reply {
  message: string;
}

export interface AuditBody {
  target: TargetKey;
  since?: string;
  after?: string;
}

export interface AuditReply extends Reply {
  audit?: AuditPage;
}

export interface EditBody
  extends Pick<CommandBody, 'target' | 'uid'>,
    Pick<Edit, 'verb' | 'toRevision' | 'withWorlds' | 'pod'> {
  /** That of the preview which the user has confirmed. Without it, nothing is written and the reply has the preview. */
  fingerprint?: string;
  reason?: string;
}

export interface EditPreview {
  facts: Fact[];
  table?: { headings: readonly string[]; rows: string[][] };
  effects: string[];
  diff?: string;
  warnings: string[];
  /** Does the same in a terminal. */
  command: string;
  fingerprint: string;
}

export interface EditReply extends Reply {
  preview?: EditPreview;
}
