/** Reads and compares the CPU and memory values that a resize can change. */
import type { Container } from '../../../crds/kubernetes.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { type Fields, fieldsOf, itemsOf } from '../../util/plain-json.ts';
import { canonicalQuantity } from '../../util/quantity.ts';

const RESIZABLE = [
  { list: 'requests', resource: 'cpu' },
  { list: 'requests', resource: 'memory' },
  { list: 'limits', resource: 'cpu' },
  { list: 'limits', resource: 'memory' },
] as const;

type ResourceField = (typeof RESIZABLE)[number];
export type ResourceValue = ResourceField & { container: string; quantity: string };

/** A container or its status. */
type HasResources = { name: string; resources?: unknown } | undefined;

/** A missing request defaults to the limit. */
export function quantityOf(holder: HasResources, { list, resource }: ResourceField): string | undefined {
  const resources = fieldsOf(holder?.resources);
  const quantity = fieldsOf(resources[list])[resource] ?? fieldsOf(resources.limits)[resource];
  return quantity === undefined ? undefined : String(quantity);
}

export const hasValue = (holder: HasResources, value: ResourceValue): boolean =>
  canonicalQuantity(quantityOf(holder, value)) === canonicalQuantity(value.quantity);

export function isResourceValue(value: unknown): value is ResourceValue {
  const { container, quantity, list, resource } = fieldsOf(value);
  const isResizable = RESIZABLE.some((field) => field.list === list && field.resource === resource);
  return isResizable && typeof container === 'string' && typeof quantity === 'string';
}

/** Returns a copy of a container's `resources` with the values set. */
export function withValues(resources: unknown, values: ResourceValue[]): Fields {
  const copy = { ...fieldsOf(resources) };
  for (const { list, resource, quantity } of values) copy[list] = { ...fieldsOf(copy[list]), [resource]: quantity };
  return copy;
}

/** Merges two lists. `later` wins where both set a field. */
export function mergeValues(earlier: ResourceValue[], later: ResourceValue[]): ResourceValue[] {
  const keyOf = ({ container, list, resource }: ResourceValue): string => `${container}/${list}/${resource}`;
  return [...new Map([...earlier, ...later].map((value) => [keyOf(value), value])).values()];
}

/** Whether the process must start again to use a new value: its policy says so, or its environment has the old one. */
function needsRestart({ resizePolicy, env }: Container, { list, resource }: ResourceField): boolean {
  const policy = itemsOf(resizePolicy)
    .map(fieldsOf)
    .find(({ resourceName }) => resourceName === resource);
  const references = itemsOf(env).map((variable) => fieldsOf(fieldsOf(fieldsOf(variable).valueFrom).resourceFieldRef));
  return (
    policy?.restartPolicy === 'RestartContainer' || references.some((each) => each.resource === `${list}.${resource}`)
  );
}

/**
 * Returns the changed values of two normalized containers, spelled as in `written`, or undefined if a resize cannot
 * apply the change. That includes an added value: a resize cannot remove it again for a rollback.
 */
export function diffResources(current: Container, desired: Container, written: Container): ResourceValue[] | undefined {
  const changed = RESIZABLE.filter((field) => quantityOf(current, field) !== quantityOf(desired, field));
  if (changed.some((field) => quantityOf(current, field) === undefined || needsRestart(desired, field)))
    return undefined;
  const valuesOf = (container: Container): ResourceValue[] =>
    changed.map((field) => ({ container: desired.name, ...field, quantity: quantityOf(container, field) ?? '' }));
  const resized = withValues(current.resources, valuesOf(desired));
  return canonicalJson(resized) === canonicalJson(desired.resources) ? valuesOf(written) : undefined;
}
