/** Reads a namespace's audit through the controller, with one Command for each page. */
import type { AuditPage } from '../../../core/audit/entry.ts';
import type { AnyCommandSpec, AuditQuery } from '../../../crds/command.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { type CommandRequest, submitCommand } from './submit.ts';

/** @throws the errors of `submitCommand`. */
export async function requestAuditPage(
  client: KubernetesClient,
  namespace: string,
  audit: AuditQuery,
): Promise<AuditPage> {
  const spec: Omit<AnyCommandSpec, 'user'> = { target: { kind: 'Namespace', name: namespace }, verb: 'audit', audit };
  // A later page waits for a new leader, rather than leave half an audit.
  const withdraws = audit.after === undefined;
  const { page = '' } = await submitCommand(client, { ...spec, namespace } as CommandRequest, { withdraws });
  return JSON.parse(page) as AuditPage;
}
