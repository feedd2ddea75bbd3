/**
 * Every request of a hook carries this header, and the controller's own servers refuse it. An address check could not
 * do that, because a replica does not know the addresses of the other replicas or of their Services.
 */
import type { IncomingMessage } from 'node:http';

export const HOOK_REQUEST_HEADER = 'holdfast-hook';
export const HOOK_REFUSAL = 'hooks may not call the controller';

export const isHookRequest = ({ headers }: IncomingMessage): boolean => headers[HOOK_REQUEST_HEADER] !== undefined;
