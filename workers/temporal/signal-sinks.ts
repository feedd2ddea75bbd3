/** Records a Warning event for each signal that a workflow ignores. See workflows/ignored-signals.ts. */
import type { InjectedSinks } from '@temporalio/worker';
import type { RecorderPorts } from '../../activities/ports.ts';
import { workloadTypeOf } from '../../activities/workload/kinds.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { formatStatusMessage } from '../../core/util/status-message.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import {
  apiVersionOf,
  deployments,
  imageLoaders,
  type ResourceType,
  releases,
} from '../../kubernetes/resource-types.ts';
import type { SignalSinks } from '../../workflows/ignored-signals.ts';

type SinkPorts = Pick<RecorderPorts, 'client' | 'recorder' | 'log'>;

const TYPES: readonly ResourceType[] = [
  workloadTypeOf('GameDeployment'),
  workloadTypeOf('GameStatefulSet'),
  deployments,
  imageLoaders,
  releases,
];

export function createSignalSinks(ports: SinkPorts): InjectedSinks<SignalSinks> {
  // Returns at once, because the workflow task waits for its sinks.
  const fn = ({ workflowId }: { workflowId: string }, explanation: string): void => {
    recordIgnoredSignal(ports, workflowId, explanation).catch((error: unknown) =>
      ports.log.warn({ workflowId, problem: formatErrorLine(error) }, 'failed to report an ignored signal'),
    );
  };
  return { signals: { ignored: { fn } } };
}

/** Reads the object, because `kubectl describe` finds events by UID. */
async function recordIgnoredSignal(ports: SinkPorts, workflowId: string, explanation: string): Promise<void> {
  const [kind, namespace, name = ''] = workflowId.split('/');
  const type = TYPES.find((each) => each.kind.toLowerCase() === kind);
  const object = type && (await findObject(ports.client, type, { namespace, name }));
  if (type === undefined || object === undefined) return;
  recordWarning(ports.recorder, { ...object, apiVersion: apiVersionOf(type), kind: type.kind }, 'Signal', {
    reason: 'SignalIgnored',
    message: formatStatusMessage(`Workflow ${workflowId}: ${explanation}`),
  });
}
