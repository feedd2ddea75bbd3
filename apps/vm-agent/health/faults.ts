/** Decides what the signs of a guest mean. It is pure. No sign restarts a guest, because each is an inference. */
import {
  BIOS_REFUSES_CD,
  DISK_NO_LONGER_BOOTS,
  GUEST_FROZEN,
  GUEST_HUNG,
  GUEST_NETWORK_DOWN,
  GUEST_NOT_BOOTED,
  HUNG_AT_BOOT,
  LIVENESS_PROBE_FAILED,
  NO_UEFI_LOADER,
  NOT_BOOTED_BESIDE_CD,
  PROBE_FAILED_BESIDE_CD,
  QEMU_UNRESPONSIVE,
  REBOOT_LOOP,
  UEFI_REFUSES_CD,
} from '../../../core/compute-node/guest-faults.ts';
import type { Cause } from '../../agent-common/failure.ts';
import type { GuestSigns, PowerObservation, PowerState } from '../power/types.ts';

/** A boot that has lasted this long should have its network up, and is no part of a reboot loop. */
export const BOOT_MS = 180_000;
const REBOOT_LOOP_COUNT = 5;

export const isInRebootLoop = ({ quickReboots = 0 }: PowerState): boolean => quickReboots >= REBOOT_LOOP_COUNT;

/** `state` must have a guest that has started. */
export function findGuestFault(state: PowerState, { signs, nowMs }: PowerObservation): Cause | undefined {
  if (signs?.isQemuSilent) return QEMU_UNRESPONSIVE;
  const { isFromCd, startedAtMs = nowMs } = state.boot ?? {};
  if (isFromCd && state.hasDiskBooted) return DISK_NO_LONGER_BOOTS;
  if (state.hasFailedProbe)
    return signs?.hasCd && !state.hasDiskBooted ? PROBE_FAILED_BESIDE_CD : LIVENESS_PROBE_FAILED;
  if (signs?.areCpusStopped) return signs.network === 'noDriver' && !isFromCd ? HUNG_AT_BOOT : GUEST_HUNG;
  if (signs?.isInUefiShell) return signs.hasCd ? UEFI_REFUSES_CD : NO_UEFI_LOADER;
  if (signs?.medium === 'none') return BIOS_REFUSES_CD;
  if (signs?.isFrozen) return GUEST_FROZEN;
  if (isInRebootLoop(state)) return REBOOT_LOOP;
  // An installer needs no network, and waits for its user.
  if (isFromCd || nowMs - startedAtMs < BOOT_MS) return undefined;
  if (signs?.network === 'noDriver') return signs.hasCd ? NOT_BOOTED_BESIDE_CD : GUEST_NOT_BOOTED;
  return signs?.network === 'down' ? GUEST_NETWORK_DOWN : undefined;
}

/** A fault takes a guest out of its Services only if the guest could not answer a client anyway, or store anything for it. */
export const cannotReceive = ({ areCpusStopped, isFrozen, network }: GuestSigns): boolean =>
  areCpusStopped || isFrozen === true || network === 'noDriver' || network === 'down';
