/** What every task works with. */
import type { ResticDirectories } from '../../core/restic/protocol.ts';
import type { Reporter } from './reporter.ts';
import type { Restic } from './restic.ts';
import type { TimeLimits } from './stall.ts';

export interface TaskContext {
  restic: Restic;
  reporter: Reporter;
  directories: ResticDirectories;
  limits: TimeLimits;
  signal: AbortSignal;
}
