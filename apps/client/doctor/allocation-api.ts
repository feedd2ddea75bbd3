/** Checks one of the allocator's aggregated APIs. */
import { type AggregatedApi, ALLOCATION_API_NAME, apiServiceNameOf } from '../../../core/installation/allocator.ts';
import { podSelectorOf } from '../../../crds/api.ts';
import { apiServices, findFailure, isServedBy } from '../../../kubernetes/api-services.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { describeSetValues } from './chart-values.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, ok, problem } from './findings.ts';

/** Call only with `allocator.kubernetesApi`. */
export async function checkAllocationApi(
  { client, installation }: DoctorContext,
  api: AggregatedApi,
): Promise<Finding[]> {
  const { namespace } = installation;
  const { kind } = api;
  const name = apiServiceNameOf(api);
  const subject = `apiservice/${name}`;
  const stored = await findObject(client, apiServices, { name });
  const reach =
    "The API server must reach a ready allocator on the port kubernetes-api, and have the aggregation layer's flags: " +
    'see docs/reference/allocator.md#the-kubernetes-api.';
  if (stored === undefined) {
    const log = `\`kubectl logs -n ${namespace} -l ${podSelectorOf('controller')} --tail=-1\``;
    const fix = `A running controller registers it while it can be served, and says in ${log} why it has deleted it. ${reach}`;
    return [problem(`${subject} is missing, so the Kubernetes API has no ${kind}`, fix)];
  }
  if (!isServedBy(stored, namespace, ALLOCATION_API_NAME)) {
    const message = `${subject} belongs to Agones or another program. It gets every request for a ${kind}, also from the users whom Holdfast's roles allow that`;
    return [problem(message, describeSetValues(installation, 'allocator.kubernetesApi=false'))];
  }
  const failure = findFailure(stored);
  if (failure === undefined) return [ok(`The Kubernetes API serves ${kind}`)];
  const message = `${subject} is unavailable, which blocks the deletion of every namespace: ${failure.message}`;
  return [problem(message, `If no controller runs to delete it, run \`kubectl delete ${subject}\`. ${reach}`)];
}
