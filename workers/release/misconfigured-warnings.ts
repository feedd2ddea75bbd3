/** Records a Warning on each misconfigured workload, so that it is reported even where no Release can name it. */
import { listReaching, type ReleasePorts } from '../../activities/release/ports.ts';
import { APPLY_GRACE_MS } from '../../core/release/left-out.ts';
import { findMisconfiguration, type Misconfiguration, toUnknownRelease } from '../../core/release/misconfigured.ts';
import type { MemberObject } from '../../core/release/types.ts';
import { releaseOf } from '../../core/release-label.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { warnIfLasting } from '../repeated-scan.ts';
import { warnOnChange } from '../warn-on-change.ts';

type Ports = Pick<ReleasePorts, 'recorder' | 'releases' | 'memberClusters'>;

export function warnAboutMisconfigured(ports: Ports, stores: readonly StoreReader<MemberObject>[]): Unsubscribe {
  const warn = (object: MemberObject, { message }: Misconfiguration): void =>
    recordWarning(ports.recorder, object, 'Release', { reason: 'LeftOutOfRelease', message: `${message}.` });
  const stops = stores.map((store) => warnOnChange(store, (object) => [findMisconfiguration(object)], warn));
  const stopScans = warnIfLasting({
    everyMs: APPLY_GRACE_MS,
    // At the first, its Release may be about to be applied.
    scansBeforeWarning: 2,
    list: () => listInWrongNamespace(ports, stores),
    keyOf: (object) => object.metadata.uid,
    check: (object) => () => warn(object, toUnknownRelease(releaseOf(object))),
  });
  return () => {
    stopScans();
    for (const stop of stops) stop();
  };
}

/**
 * Their Release exists only in other namespaces. It does not name them, because one tenant could then read another's
 * workloads, or write to another's status. A name that the cluster does not have at all is taken for a remote Release.
 */
function listInWrongNamespace(ports: Ports, stores: readonly StoreReader<MemberObject>[]): MemberObject[] {
  const names = new Set(ports.releases.list().map(({ metadata }) => metadata.name));
  const isReached = (object: MemberObject): boolean => {
    const { namespace = '' } = object.metadata;
    const name = releaseOf(object);
    if (ports.releases.get({ namespace, name }) !== undefined) return true;
    return listReaching(ports, namespace).some(
      ({ release, cluster }) =>
        release === name && cluster.members(name).some((member) => member.object.metadata.uid === object.metadata.uid),
    );
  };
  return stores.flatMap((store) => store.list().filter((object) => names.has(releaseOf(object)) && !isReached(object)));
}
