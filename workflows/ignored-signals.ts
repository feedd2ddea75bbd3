/**
 * A signal has no response, so one that is ignored is reported as a Warning event on the workflow's object. A sink adds
 * nothing to the history and is not called during replay, so this needs no workflow version.
 */
import { log, proxySinks, type Sinks } from '@temporalio/workflow';

export interface SignalSinks extends Sinks {
  signals: { ignored(explanation: string): void };
}

export function reportIgnoredSignal(explanation: string): void {
  log.warn(explanation);
  proxySinks<SignalSinks>().signals.ignored(explanation);
}
