/** Finds the variables of a pod's containers, so that their values can be masked in its output. */
import { type Fields, fieldsOf, itemsOf } from '../../../core/util/plain-json.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { configMaps } from '../../../kubernetes/resource-types.ts';
import type { ProviderContext } from './types.ts';

/** Each has a `name` and a `value`, unless the spec is malformed or its ConfigMap cannot be read. */
export async function readVariables(podSpec: object, { ports, run, signal }: ProviderContext): Promise<Fields[]> {
  const known = new Map<string, Fields>();
  const read = async ({ name }: Fields): Promise<Fields> => {
    if (typeof name !== 'string' || name === '') return {};
    if (!known.has(name)) {
      const found = await ports.client
        .get(configMaps, { namespace: run.namespace, name }, { signal })
        .catch((error: unknown) => {
          if (!isApiError(error)) throw error;
          return undefined;
        });
      known.set(name, found?.data ?? {});
    }
    return known.get(name) ?? {};
  };
  const { containers, initContainers } = fieldsOf(podSpec);
  const variables: Fields[] = [];
  for (const { env, envFrom } of [containers, initContainers].flatMap(itemsOf).map(fieldsOf)) {
    for (const { name, value, valueFrom } of itemsOf(env).map(fieldsOf)) {
      const reference = fieldsOf(fieldsOf(valueFrom).configMapKeyRef);
      variables.push({ name, value: value || (await read(reference))[String(reference.key)] });
    }
    for (const { prefix = '', configMapRef } of itemsOf(envFrom).map(fieldsOf))
      for (const [key, value] of Object.entries(await read(fieldsOf(configMapRef))))
        variables.push({ name: `${String(prefix)}${key}`, value });
  }
  return variables;
}
