import type { Ports } from '../ports.ts';
import type { MoveSources } from '../workload/plan-input.ts';
import type { MoveResultCollector } from './move-results.ts';
import type { WriteTools } from './writes.ts';

/** What the checks before a move's write need. */
export interface CheckContext {
  ports: Ports;
  tools: WriteTools;
  namespace: string;
  observed: MoveSources;
  results: MoveResultCollector;
}
