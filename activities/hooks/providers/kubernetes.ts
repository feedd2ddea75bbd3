/**
 * The `kubernetes` provider: reads or patches fields of an object in the HookRun's namespace. Supports pods and the
 * kinds in `--hook-kinds`. The provider sets the phase itself, so the metric's conditions are not evaluated.
 */
import { FieldPathError, parseFieldPath, parsePatchPath } from '../../../core/hooks/field-path.ts';
import { JsonPathError, readJsonPath } from '../../../core/hooks/json-path.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesProvider } from '../../../crds/provider.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { readTarget, resolveTarget, translateErrors } from './target.ts';
import { type MeasureProvider, ProviderError, type ProviderResult } from './types.ts';

const FIELD = 'provider.kubernetes';

/** Sends one GET, followed by one PATCH for the `patch` function. */
export const measureKubernetes: MeasureProvider<KubernetesProvider> = async (kubernetes, context) => {
  const target = resolveTarget(context, resolveType(context.args, context.ports.kinds), FIELD);
  const object = await readTarget(context, target);
  if (kubernetes.function === 'get') return compare(kubernetes, object);
  const patch = buildPatch(kubernetes, object);
  await translateErrors(context, target, () =>
    context.ports.client.patch(target.type, target.ref, patch, { signal: context.signal }),
  );
  return { phase: 'Successful' };
};

/** The Group, Version and Kind arguments select a kind other than Pod. */
function resolveType(args: ReadonlyMap<string, string>, kinds: ReadonlyMap<string, ResourceType>): ResourceType {
  const isPod = !['Group', 'Version', 'Kind'].some((name) => args.get(name));
  if (isPod) return pods;
  const gvk = [args.get('Group') ?? '', args.get('Version') || 'v1', args.get('Kind') ?? ''].join('/');
  if (gvk === '/v1/Pod') return pods;
  const type = kinds.get(gvk);
  if (type !== undefined) return type;
  const kind = JSON.stringify(gvk.replace(/^\//, '').slice(0, 120));
  throw new ProviderError(FIELD, `hooks may not access objects of ${kind} in this installation (--hook-kinds)`);
}

/** A missing field is an Error. A different value is Failed. */
function compare({ fields }: KubernetesProvider, object: KubernetesObject): ProviderResult {
  const found = fields.map(({ path }, index) => valueAt(object, path, `${FIELD}.fields[${index}].path`));
  const displayValue = found.join(', ');
  const differing = fields.find(({ value }, index) => found[index] !== value);
  if (differing === undefined) return { phase: 'Successful', displayValue };
  return { phase: 'Failed', message: `${differing.path} does not have the expected value`, displayValue };
}

function valueAt(object: KubernetesObject, path: string, field: string): string {
  try {
    const parsed = parseFieldPath(path);
    if (parsed.type === 'field') return readJsonPath(parsed.jsonPath, object);
    const map = object.metadata[parsed.map] ?? {};
    const value = Object.hasOwn(map, parsed.key) ? map[parsed.key] : undefined;
    if (value === undefined) throw new ProviderError(field, `the object has no ${path}`);
    return value;
  } catch (error) {
    if (error instanceof JsonPathError) throw new ProviderError(field, `the object has no ${path}`);
    if (error instanceof FieldPathError) throw new ProviderError(field, error.message);
    throw error;
  }
}

/** A merge patch needs no path escaping for keys. The UID precondition limits it to the object that was read. */
function buildPatch({ fields }: KubernetesProvider, { metadata: { uid } }: KubernetesObject) {
  const maps: { annotations?: Record<string, string>; labels?: Record<string, string> } = {};
  for (const [index, { path, value }] of fields.entries()) {
    try {
      const { map, key } = parsePatchPath(path);
      maps[map] = { ...maps[map], [key]: value };
    } catch (error) {
      if (error instanceof FieldPathError) throw new ProviderError(`${FIELD}.fields[${index}].path`, error.message);
      throw error;
    }
  }
  return mergePatch({ uid }, { metadata: maps });
}
