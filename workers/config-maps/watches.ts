/** Watches ConfigMaps in the namespaces whose revisions have some, and keeps none of their content. */
import type { RecorderPorts } from '../../activities/ports.ts';
import { COPY_LABEL, DISOWNED_ANNOTATION } from '../../core/config-maps/copies.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { ConfigMap } from '../../crds/kubernetes.ts';
import type { Selection } from '../../kubernetes/client.ts';
import { configMaps } from '../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { type Watch, WatchGroup } from '../../kubernetes/watch-group.ts';

export interface ConfigPorts extends RecorderPorts {
  /** Absent for the whole cluster. */
  namespaces?: readonly string[];
  isStandby(): boolean;
}

function withoutContent({ metadata }: ConfigMap): ConfigMap {
  const { name, namespace, uid, resourceVersion, ownerReferences, creationTimestamp, deletionTimestamp } = metadata;
  const kept = { name, namespace, uid, resourceVersion, ownerReferences, creationTimestamp, deletionTimestamp };
  const disowned = metadata.annotations?.[DISOWNED_ANNOTATION];
  return { metadata: disowned === undefined ? kept : { ...kept, annotations: { [DISOWNED_ANNOTATION]: disowned } } };
}

export const watchConfigMaps = (group: WatchGroup, { log, served }: ConfigPorts, selection: Selection): Watch =>
  group.add(configMaps, new ObjectStore({ trim: withoutContent }), {
    ...selection,
    onWatchError(problem, namespace) {
      if (served?.has(namespace) === false) return;
      log.warn({ resource: configMaps.plural, problem: formatErrorLine(problem) }, 'watch failed; retrying');
    },
  });

/** A watch for each name would take a connection for each. */
export class NamespaceWatches {
  readonly #ports: ConfigPorts;
  readonly #group: WatchGroup;
  readonly #watches = new Map<string, Watch>();
  onChange?: (changed: ConfigMap) => void;

  constructor(ports: ConfigPorts) {
    this.#ports = ports;
    this.#group = new WatchGroup(ports.client);
  }

  /** Starts the namespace's watch if need be. */
  versionOf(namespace: string, name: string): string | undefined {
    const watch = this.#watches.get(namespace) ?? this.#start(namespace);
    return watch.store.get({ namespace, name })?.metadata.resourceVersion;
  }

  keepOnly(namespaces: ReadonlySet<string | undefined>): void {
    for (const [namespace, watch] of this.#watches) {
      if (namespaces.has(namespace)) continue;
      this.#watches.delete(namespace);
      void watch.stop();
    }
  }

  #start(namespace: string): Watch {
    const watch = watchConfigMaps(this.#group, this.#ports, { namespace, labelSelector: `!${COPY_LABEL}` });
    watch.store.onChange(({ object }) => this.onChange?.(object));
    this.#watches.set(namespace, watch);
    return watch;
  }
}
