/** The Temporal entry point of the Notifier activity. */
import { currentAttempt } from '../attempt.ts';
import { type SendPorts, sendNotification } from './send.ts';
import type { NotifierActivities } from './types.ts';

export const createNotifierActivities = (ports: SendPorts): NotifierActivities => ({
  sendNotification: (request) => sendNotification(ports, request, currentAttempt().signal),
});
