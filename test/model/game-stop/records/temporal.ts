/** Temporal, as far as it starts runs that end at once. It has outages, and loses answers. */
import { type Client, WorkflowExecutionAlreadyStartedError, type WorkflowOptions } from '@temporalio/client';
import type { StopRecord } from '../../../../crds/audit-record.ts';
import type { Random } from '../../random.ts';
import type { World } from '../world.ts';

type Options = WorkflowOptions & { args: [{ stop: StopRecord }] };

export class Temporal {
  readonly runs: StopRecord[] = [];
  readonly client = {
    workflow: { start: async (type: string, options: Options) => this.#start(type, options) },
    connection: { withDeadline: (_: number, call: () => unknown) => call() },
  } as unknown as Client;
  readonly #ids = new Set<string>();
  readonly #world: World;
  readonly #random: Random;
  /** Unlike `temporalOutage`, such an outage has not been noticed by the rest of Holdfast. */
  #isDown = false;

  constructor(world: World, random: Random) {
    [this.#world, this.#random] = [world, random];
  }

  step(): void {
    this.#isDown = this.#world.isOpen && this.#isDown !== this.#random.chance(0.05);
  }

  #start(type: string, { workflowId, workflowIdReusePolicy, args: [{ stop }] }: Options): void {
    const world = this.#world;
    if (this.#isDown || world.has('temporalOutage')) {
      world.seen.add('a record meets an outage');
      throw new Error('Temporal is unavailable');
    }
    // By default, the ID of a closed run may be used again.
    if (this.#ids.has(workflowId) && workflowIdReusePolicy === 'REJECT_DUPLICATE') {
      world.seen.add('a second run is refused');
      throw new WorkflowExecutionAlreadyStartedError('already started', workflowId, type);
    }
    this.#ids.add(workflowId);
    this.runs.push(stop);
    if (this.#random.chance(0.2)) throw new Error('the answer was lost');
  }
}
