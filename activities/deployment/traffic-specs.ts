/** Builds the new value of a route's rules or of a selector, from the object as the API server has it. */
import type { RouteWrite } from '../../core/deployment/types.ts';
import { managedFieldsOf, ownsSpecField } from '../../core/util/managed-fields.ts';
import { type Fields, fieldsOf } from '../../core/util/plain-json.ts';
import type { DisruptionBudget, Route, Service } from '../../crds/gateway.ts';

export interface SpecWrite {
  /** The field whose owner lends its name to the write. */
  field: 'rules' | 'selector';
  /** The new values of `field`, and of other fields of the spec that must change with it. */
  values: Fields;
  /** An applier of one of these fields has `field` in its manifest too, even if it no longer owns it. */
  appliedWith: readonly string[];
}

export function withWeights({ spec }: Route, changes: RouteWrite['changes']): SpecWrite {
  const rules = structuredClone(spec?.rules ?? []);
  for (const { rule, backend, weight } of changes) rules[rule]!.backendRefs![backend]!.weight = weight;
  return { field: 'rules', values: { rules }, appliedWith: ['rules', 'parentRefs'] };
}

/** A manifest may have no selector. Its applier must not get one, because its next apply would remove it. */
export function withServiceSelector(service: Service, selector: Record<string, string>): SpecWrite {
  const values = { selector, ...(isDualStackByDefault(service) && { ipFamilyPolicy: 'SingleStack' }) };
  return { field: 'selector', values, appliedWith: [] };
}

/** A headless Service without a selector defaults to RequireDualStack. A single-stack cluster then rejects a selector. */
function isDualStackByDefault(service: Service): boolean {
  const { clusterIP, selector, ipFamilyPolicy } = fieldsOf(service.spec);
  const isChosen = managedFieldsOf(service).some((entry) => ownsSpecField(entry, 'ipFamilyPolicy'));
  return clusterIP === 'None' && selector === undefined && ipFamilyPolicy === 'RequireDualStack' && !isChosen;
}

export function withBudgetLabels({ spec }: DisruptionBudget, labels: Record<string, string>): SpecWrite {
  const selector = { ...spec?.selector, matchLabels: Object.keys(labels).length > 0 ? labels : undefined };
  return { field: 'selector', values: { selector }, appliedWith: ['selector', 'minAvailable', 'maxUnavailable'] };
}
