/** Reads from a route's status whether its gateways have accepted it. */
import type { ObjectReference, Route } from '../../../crds/gateway.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { findCondition } from '../../util/conditions.ts';

/**
 * The `Accepted` condition of each parent, or undefined for one that has not judged this generation. A rejection stands
 * until it is taken back: lowering the weight makes a new generation, and would otherwise end the problem.
 */
export function listVerdicts({ metadata, spec, status }: Route): (Condition | undefined)[] {
  const keyOf = ({
    kind = 'Gateway',
    namespace = metadata.namespace,
    name,
    sectionName,
    port,
  }: ObjectReference): string => JSON.stringify([kind, namespace, name, sectionName, port]);
  const verdicts = (spec?.parentRefs ?? []).map((ref) => {
    const all = (status?.parents ?? [])
      .filter(({ parentRef }) => keyOf(parentRef) === keyOf(ref))
      .map(({ conditions }) => findCondition(conditions, 'Accepted'));
    return (
      all.find((verdict) => verdict?.observedGeneration === metadata.generation) ??
      all.find((verdict) => verdict?.status === 'False')
    );
  });
  // A route without a parent serves nothing.
  return verdicts.length === 0 ? [undefined] : verdicts;
}

export const isAccepted = (route: Route): boolean => listVerdicts(route).every((verdict) => verdict?.status === 'True');
