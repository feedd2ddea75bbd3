/** A Kubernetes client wrapper that times writes without changing them. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { DeleteOptions, KubernetesClient, WriteOptions } from '../../kubernetes/client.ts';
import type { Patch } from '../../kubernetes/patches.ts';
import type { ObjectRef, Subresource } from '../../kubernetes/resource-types.ts';

/** A finished write. `isDone` is true if it succeeded. Dry runs are not reported. */
export type TimedWrite = { plural: string; seconds: number; isDone: boolean; response?: unknown; error?: unknown } & (
  | { verb: 'create'; object: KubernetesObject }
  | { verb: 'replaceStatus'; object: KubernetesObject }
  | { verb: 'patch'; ref: ObjectRef; patch: Patch; subresource?: Subresource }
  | { verb: 'delete'; ref: ObjectRef; options: DeleteOptions }
);

type WriteRequest = TimedWrite extends infer W ? (W extends TimedWrite ? Omit<W, 'seconds' | 'isDone'> : never) : never;

/** Wraps `client` so that every write is reported to `listeners`. */
export function withWriteTimer(client: KubernetesClient, listeners: ((write: TimedWrite) => void)[]): KubernetesClient {
  const notify = (write: TimedWrite) => {
    for (const listener of listeners) listener(write);
  };
  const timed = async <T>(
    request: WriteRequest,
    options: { dryRun?: boolean } = {},
    call: () => Promise<T>,
  ): Promise<T> => {
    if (options.dryRun === true) return await call();
    const startedAt = performance.now();
    const finish = (isDone: boolean, outcome: Pick<TimedWrite, 'response' | 'error'>) =>
      notify({ ...request, seconds: (performance.now() - startedAt) / 1000, isDone, ...outcome });
    try {
      const response = await call();
      finish(true, { response });
      return response;
    } catch (error) {
      finish(false, { error });
      throw error;
    }
  };
  return {
    get: (type, ref, options) => client.get(type, ref, options),
    list: (type, options) => client.list(type, options),
    listPage: (type, options) => client.listPage(type, options),
    listNames: (type, options) => client.listNames(type, options),
    latestVersion: (type, options) => client.latestVersion(type, options),
    readKubeletConfig: (node, options) => client.readKubeletConfig(node, options),
    readLog: (pod, options) => client.readLog(pod, options),
    exec: (pod, options) => client.exec(pod, options),
    openExec: (pod, options) => client.openExec(pod, options),
    watch: (type, options) => client.watch(type, options),
    probe: (timeoutMs, signal) => client.probe(timeoutMs, signal),
    close: () => client.close(),
    replaceStatus: (type, object, options) =>
      timed({ verb: 'replaceStatus', plural: type.plural, object }, options, () =>
        client.replaceStatus(type, object, options),
      ),
    create: (type, object, options) =>
      timed({ verb: 'create', plural: type.plural, object }, options, () => client.create(type, object, options)),
    patch: (type, ref, patch, options: WriteOptions & { subresource?: Subresource } = {}) =>
      timed({ verb: 'patch', plural: type.plural, ref, patch, subresource: options.subresource }, options, () =>
        client.patch(type, ref, patch, options),
      ),
    delete: (type, ref, options = {}) =>
      timed({ verb: 'delete', plural: type.plural, ref, options }, options, () => client.delete(type, ref, options)),
  };
}
