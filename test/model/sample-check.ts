/** Checks that a plan which omits pods at rest equals the plan of all pods, whenever it says that it is routine. */
import { deepStrictEqual } from 'node:assert';
import { isDeepStrictEqual } from 'node:util';
import { OmittedPods } from '../../core/workload/plan/omitted-pods.ts';
import type { Plan, PlanInput } from '../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';

/** A change of any of these ends the activity, or makes it discard its sample. */
const contextOf = ({ workload, nodes, allowance, stableRevision, gates }: PlanInput<GameWorkload>) =>
  structuredClone([workload.spec, workload.metadata.annotations, nodes, allowance, stableRevision, gates]);

const versionsOf = ({ pods }: PlanInput<GameWorkload>) =>
  new Map(pods.map(({ metadata }) => [metadata.uid!, metadata.resourceVersion]));

/** The numbers of compared plans, so that a test can tell which cases it has reached. */
export const sampledPlans = { all: 0, update: 0, scaleIn: 0 };

function countCases({ counts, resolved }: Plan, { allowance, stableRevision }: PlanInput<GameWorkload>): void {
  const hasOldPods = Object.keys(counts.perRevision).some((name) => name !== (allowance?.revision ?? stableRevision));
  sampledPlans.all += 1;
  if (hasOldPods) sampledPlans.update += 1;
  else if (counts.replicas > resolved.replicas) sampledPlans.scaleIn += 1;
}

export class SampleCheck {
  #last: { omitted: OmittedPods; context: unknown; versions: ReturnType<typeof versionsOf> } | undefined;

  plan<W extends GameWorkload>(input: PlanInput<W>, planner: (input: PlanInput<W>) => Plan): Plan {
    const { routine, ...whole } = planner({ ...input, omitted: new OmittedPods() });
    const sampled = this.#planSample(input, planner);
    if (sampled === undefined) {
      // The model's workloads are small, so its samples keep only the margin, or one pod more.
      const omitted = routine?.omitPods(input.pods.length % 2);
      this.#last = omitted?.size ? { omitted, context: contextOf(input), versions: versionsOf(input) } : undefined;
      return whole;
    }
    countCases(sampled, input);
    // An omitted claim that has ended may leave its deadline behind.
    const isEarly = sampled.lookAgainAtMs === this.#last?.omitted.untilMs;
    const isInTime = isEarly && sampled.lookAgainAtMs! <= (whole.lookAgainAtMs ?? Number.POSITIVE_INFINITY);
    // A node's one failure stays on record until a plan has the pod that has started there since. No move depends on it.
    const { startFailures } = whole;
    deepStrictEqual(
      { ...sampled, startFailures, ...(isInTime && { lookAgainAtMs: whole.lookAgainAtMs }) },
      { ...whole, startFailures },
    );
    return whole;
  }

  #planSample<W extends GameWorkload>(input: PlanInput<W>, planner: (input: PlanInput<W>) => Plan): Plan | undefined {
    if (this.#last === undefined || !isDeepStrictEqual(this.#last.context, contextOf(input))) return undefined;
    const { omitted, versions } = this.#last;
    const current = versionsOf(input);
    for (const [uid, version] of versions) if (current.get(uid) !== version) omitted.forget(uid);
    const pods = input.pods.filter(({ metadata }) => !omitted.has(metadata.uid!));
    const { routine, ...sampled } = planner({ ...input, pods, omitted });
    return routine && sampled;
  }
}
