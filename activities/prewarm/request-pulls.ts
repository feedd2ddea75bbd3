/** Stores the planner's request for pulls, which starts the prewarm workflow. */
import { REQUEST_ANNOTATION } from '../../core/prewarm/request.ts';
import type { Plan } from '../../core/workload/plan/types.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { controllerRevisions } from '../../kubernetes/resource-types.ts';
import type { Ports } from '../ports.ts';

/** A failure must not hold up the plan's moves. The pods keep waiting, and the next plan asks again. */
export async function requestPulls({ client, log }: Ports, { pulls }: Plan, signal: AbortSignal): Promise<void> {
  if (pulls === undefined) return;
  const { owner, request } = pulls;
  const annotations = { [REQUEST_ANNOTATION]: JSON.stringify(request) };
  await client
    .patch(controllerRevisions, owner, mergePatch({ uid: owner.uid }, { metadata: { annotations } }), { signal })
    .catch((err: unknown) => log.warn({ err, revision: owner.name }, 'failed to request image pulls'));
}
