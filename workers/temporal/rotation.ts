/**
 * Moves both connections to rotated credentials. Temporal must accept them first, so files that are invalid, do not match or
 * come too early change nothing. Calls in flight end on the connection on which they began, and activities keep running.
 */
import { isDeepStrictEqual } from 'node:util';
import type { NativeConnection } from '@temporalio/worker';
import type { Logger } from '../../activities/ports.ts';
import { connectTemporal, connectWorkers, type TemporalConnections, type TemporalTarget } from './connection.ts';
import { readTemporalOptions, type TemporalSettings } from './settings.ts';
import type { TaskWorkers } from './task-workers.ts';

export interface Rotatable extends TemporalConnections {
  /** Has the credentials in use, so that a reconnect does not read files that Temporal has refused. */
  target: TemporalTarget & { settings: TemporalSettings };
  /** The workers' current connection. */
  native: NativeConnection;
}

/** Reads the credentials again, and does nothing if they are in use. @throws UserFacingError if they do not work. */
export async function rotateCredentials(
  current: Rotatable,
  workers: Pick<TaskWorkers, 'switchTo'>,
  log: Pick<Logger, 'info'>,
): Promise<void> {
  const { settings } = current.target;
  const { tls, apiKey } = readTemporalOptions(current.target).options;
  if (isDeepStrictEqual([tls, apiKey], [settings.options.tls, settings.options.apiKey])) return;
  const target = { ...current.target, settings: { ...settings, options: { ...settings.options, tls, apiKey } } };
  const next = await connectTemporal(target);
  const native = await connectWorkers(target).catch(async (error: unknown) => {
    await next.close();
    throw error;
  });
  const previous = current.native;
  Object.assign(current, { target, native });
  current.channel.takeOver(next.channel);
  current.connection.setApiKey(() => apiKey ?? '');
  await workers.switchTo(native);
  log.info({}, 'connected to Temporal with new credentials');
  // Workers that have been replaced may still hold it.
  await previous.close().catch(() => {});
}
