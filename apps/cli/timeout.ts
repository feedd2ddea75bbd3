import { UserFacingError } from '../../core/errors.ts';
import { parseDurationMs } from '../../core/hooks/duration.ts';

/** Also accepts a number of seconds, as `holdfast vm` does. 0 is no limit. */
export function readTimeoutMs(text: string): number {
  const ms = parseDurationMs(/^\d+$/.test(text) ? `${text}s` : text);
  if (ms !== undefined) return ms === 0 ? Number.POSITIVE_INFINITY : ms;
  throw new UserFacingError(`--timeout is "${text}": must be a duration such as 90s or 10m`, { exitCode: 2 });
}
