/** Records an event on the object that a workflow belongs to. */
import type { RecorderPorts } from '../../activities/ports.ts';
import { workloadTypeOf } from '../../activities/workload/kinds.ts';
import type { Cause } from '../../core/cause.ts';
import { formatStatusMessage } from '../../core/util/status-message.ts';
import { isShortenedName, objectWorkflowId } from '../../core/util/workflow-id.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import {
  apiVersionOf,
  computeNodes,
  deployments,
  imageLoaders,
  type ResourceType,
  releases,
} from '../../kubernetes/resource-types.ts';

const TYPES: readonly ResourceType[] = [
  workloadTypeOf('GameDeployment'),
  workloadTypeOf('GameStatefulSet'),
  deployments,
  imageLoaders,
  releases,
  computeNodes,
];

/** Reads the object, because `kubectl describe` finds events by UID. */
export async function warnOnWorkflowObject(
  { client, recorder }: Pick<RecorderPorts, 'client' | 'recorder'>,
  workflowId: string,
  action: string,
  { reason, message }: Cause,
): Promise<void> {
  const [kind = '', namespace = '', idName = ''] = workflowId.split('/');
  const type = TYPES.find((each) => each.kind.toLowerCase() === kind);
  if (type === undefined) return;
  const names = isShortenedName(idName) ? await client.listNames(type, { namespace }) : [idName];
  const id = objectWorkflowId(kind, namespace, idName);
  const name = names.find((each) => objectWorkflowId(kind, namespace, each) === id);
  const object = name === undefined ? undefined : await findObject(client, type, { namespace, name });
  if (object === undefined) return;
  recordWarning(recorder, { ...object, apiVersion: apiVersionOf(type), kind: type.kind }, action, {
    reason,
    message: formatStatusMessage(message),
  });
}
