/** The CD of a guest that moves here. It is not copied: this pod fetches it while the guest still runs on the source. */
import { cdromDirectoryName } from '../../../../core/compute-node/pod/layout.ts';
import type { DiskObservation } from '../../power/types.ts';
import { type Offer, parseOffer } from '../details.ts';
import type { Context } from '../types.ts';

/** False if the spec has got another CD since the offer, or none. The guest's CD would then be ejected anyway. */
export const keepsCd = (live: Offer['live'], { definition }: Context): boolean =>
  live?.cd !== undefined && live.cd === cdromDirectoryName(definition.cdrom ?? {});

/** What the target waits for before it begins. */
export function observeCd(context: Context): DiskObservation {
  const { machine, definition, request } = context;
  const { mode, peer, isUrgent } = request?.transfer ?? {};
  // A guest that boots its CD is not shut down before it could start again.
  if (mode === 'Restart' && request?.state === 'Running' && definition.cdrom?.bootFirst)
    return machine.cdrom.observeArrival({ isNeeded: true }, Date.now());
  const live = mode === 'Live' ? readLive(peer?.details) : undefined;
  return keepsCd(live, context)
    ? machine.cdrom.observeArrival({ isNeeded: live?.medium.isFromCd, isUrgent }, Date.now())
    : { state: 'ready' };
}

/** `prepare` reports an invalid offer. */
function readLive(details: string | undefined): Offer['live'] {
  try {
    return parseOffer(details).live;
  } catch {
    return undefined;
  }
}
