import type { Cause } from '../cause.ts';

/** A Kubernetes event. On a game workload, it has the reason of the equivalent BCS operator event, if there is one. */
export interface EventNote extends Cause {
  type: 'Normal' | 'Warning';
  /** For a Release: the message without its hint, and the stage that it is about. */
  summary?: string;
  stage?: string;
}
