/** Ends an attempt in the source's qemu. Both functions return whether they are done, and are called until they are. */
import { closeIdleDrives } from '../drives.ts';
import { cutConnections, HELPER_ID, ignoreRefusal, killProcess } from '../helper.ts';
import type { Context } from '../types.ts';
import { isGuestDown } from './decide.ts';
import { isMigrationActive } from './failures.ts';
import { limitWrites, querySource, removeMirrors, TLS_ID } from './qemu.ts';

/** The source must have its disk, because this lets the guest run. */
export async function release({ machine, power, savePower }: Context): Promise<boolean> {
  const { launcher, qmp } = machine;
  const { boot } = power;
  // The helper has only read the disk.
  if (!boot) return killProcess(machine, HELPER_ID);
  if (boot.startedAtMs === undefined || launcher.observeProcess(boot.id).state !== 'started') return true;
  // A new connection refuses out-of-band commands until its first command has run.
  await cutConnections(qmp).catch(ignoreRefusal);
  await qmp.execute('set-action', { shutdown: 'poweroff' });
  const qemu = await querySource(qmp);
  if (isMigrationActive(qemu) || qemu.runState === 'finish-migrate') {
    await qmp.execute('migrate_cancel');
    return false;
  }
  if (qemu.runState === 'paused' || qemu.runState === 'postmigrate') await qmp.execute('cont');
  if (isGuestDown(qemu.runState) && !boot.shutdown?.forced) {
    // The migration has shut the guest down, so no policy applies, and it boots again.
    const atMs = Date.now();
    const shutdown = { sequence: power.sequence, deadlineMs: atMs, forced: { atMs, reason: 'Requested' as const } };
    await savePower({ ...power, boot: { ...boot, shutdown } });
  }
  // An agent may have set a limit and died before it recorded that. qemu ends the CPUs' throttle with the migration.
  await limitWrites(qmp);
  await qmp.execute('set-action', { watchdog: 'reset' });
  if (!(await removeMirrors(qmp))) return false;
  await closeIdleDrives(qmp);
  await qmp.execute('object-del', { id: TLS_ID }).catch(ignoreRefusal);
  return true;
}

/** qemu flushed the disk when it stopped the guest. */
export async function endProcess({ machine, power, savePower }: Context): Promise<boolean> {
  machine.network?.connections?.resetPeers();
  if (!(await killProcess(machine, power.boot?.id ?? HELPER_ID))) return false;
  if (power.boot) await savePower({ ...power, boot: undefined });
  return true;
}
