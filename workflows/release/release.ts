/**
 * Workflow `release/<namespace>/<name>`. It runs as long as the Release exists, and is the only writer of its status.
 * That status holds the whole position, so a new run continues where a terminated one stopped.
 */
import {
  allHandlersFinished,
  CancellationScope,
  condition,
  continueAsNew,
  log,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import type { ReleaseActivities, ReleaseArgs, ReleaseReport } from '../../activities/release/types.ts';
import type { SentCommand } from '../../core/audit/sender.ts';
import { quote } from '../../core/audit/text.ts';
import type { ReleaseKey } from '../../core/release/types.ts';
import type { Wait } from '../../core/rollout/next-action.ts';
import { noteCommand } from '../audit/commands.ts';
import { writeNote } from '../audit/notes.ts';
import { wake } from '../messages.ts';
import { RELEASE_QUEUE } from '../queues.ts';
import { pausedAttribute, phaseAttribute, stepAttribute } from '../search-attributes.ts';
import { StepTimer } from '../step-timer.ts';
import { type CommandResult, type QueuedCommand, registerCommands } from './commands.ts';

const activities = proxyActivities<ReleaseActivities>({
  taskQueue: RELEASE_QUEUE,
  startToCloseTimeout: '30m',
  heartbeatTimeout: '10s',
  retry: { initialInterval: '1s', maximumInterval: '15s' },
});

/** Far below the server's limits, so that a full replay takes about a second. */
const EVENTS_PER_RUN = 2_000;
/** The worker's clock may be behind Temporal's, and would then report the same time again. */
const MIN_TIMER_MS = 1_000;
/** A response goes on with hints, which would push its beginning out of the timeline. */
const MAX_RESULT_LENGTH = 80;

export async function release(args: ReleaseArgs): Promise<void> {
  const loop = new ReleaseLoop(args);
  await CancellationScope.nonCancellable(() => loop.run());
}

class ReleaseLoop {
  readonly #key: ReleaseKey;
  readonly #commands: QueuedCommand[] = [];
  readonly #timer = new StepTimer();
  #clusters: ReleaseArgs['clusters'];
  #cursor: ReleaseArgs['cursor'];
  #isDeleted = false;
  #needsSync = false;
  #attributes = '';

  constructor({ key, clusters, cursor }: ReleaseArgs) {
    this.#key = key;
    this.#clusters = clusters;
    this.#cursor = cursor;
    setHandler(wake, () => {
      this.#needsSync = true;
    });
    registerCommands(this.#commands);
  }

  async run(): Promise<void> {
    for (;;) {
      await this.#applyCommands();
      if (workflowInfo().historyLength > EVENTS_PER_RUN && (await this.#isQuiet()))
        await continueAsNew<typeof release>({ key: this.#key, clusters: this.#clusters, cursor: this.#cursor });
      this.#needsSync = false;
      const report = await this.#sync();
      this.#timer.set(report ? timerFor(report) : undefined);
      if (report === null) {
        await this.#abandonMembers();
        if ((await this.#isQuiet()) && !this.#needsSync) return;
        continue;
      }
      this.#clusters = report.clusters;
      this.#show(report);
      await condition(() => this.#needsSync || this.#commands.length > 0 || this.#timer.isDue);
    }
  }

  async #applyCommands(): Promise<void> {
    for (let next = this.#commands.shift(); next !== undefined; next = this.#commands.shift()) {
      const { command, sent } = next;
      const summary = `store the command ${sent.verb}`;
      const result =
        typeof command === 'string'
          ? { rejection: command }
          : await activities.applyReleaseCommand.executeWithOptions({ summary }, [this.#key, command]);
      // Before the response, because a Command that is marked as rejected no longer proves its sender.
      await noteOutcome(sent, result);
      next.resolve(result);
    }
  }

  async #sync(): Promise<ReleaseReport | null> {
    const cursor = this.#cursor ?? { sinceMs: Date.now() };
    const report = await activities.syncRelease(this.#key, cursor);
    if (report !== null) this.#cursor = report.cursor ?? cursor;
    const isNewlyDeleted = report === null && !this.#isDeleted;
    this.#isDeleted = report === null;
    const notes = isNewlyDeleted ? ['the Release was deleted'] : (report?.notes ?? []);
    for (const note of notes) writeNote(note);
    return report;
  }

  /** Waits until every command has its response. Returns false if another one arrives first. */
  async #isQuiet(): Promise<boolean> {
    await condition(() => allHandlersFinished() || this.#commands.length > 0);
    return this.#commands.length === 0;
  }

  async #abandonMembers(): Promise<void> {
    const untold = await activities.abandonMembers(this.#key, this.#clusters);
    if (untold.length > 0) log.warn('could not tell every member that its Release was deleted', { untold });
  }

  /** Current details are free, but an upsert of search attributes adds a history event. */
  #show({ details, phase = 'Progressing', stageIndex }: ReleaseReport): void {
    setCurrentDetails(details);
    const attributes = `${phase} ${stageIndex}`;
    if (attributes === this.#attributes) return;
    this.#attributes = attributes;
    upsertSearchAttributes([
      { key: phaseAttribute, value: phase },
      { key: stepAttribute, value: stageIndex },
      { key: pausedAttribute, value: phase === 'Paused' || phase === 'Halted' },
    ]);
  }
}

async function noteOutcome(sent: SentCommand, result: CommandResult): Promise<void> {
  if ('response' in result) {
    await noteCommand(sent);
    writeNote(`result of ${sent.verb}: ${quote(result.response, MAX_RESULT_LENGTH)}`);
    return;
  }
  await noteCommand(sent, `rejected ${sent.verb}`);
  writeNote(`${sent.verb} was rejected: ${quote(result.rejection, MAX_RESULT_LENGTH)}`);
}

/** A timer also runs for a wait without an end, because it draws a bar in the UI timeline. */
function timerFor({ version, phase, reason, stageIndex, untilMs }: ReleaseReport): Wait | undefined {
  if (phase === 'Completed') return undefined;
  const summary = `version ${quote(version ?? '')}, stage ${stageIndex}: ${reason}`;
  return {
    key: `${version}, stage ${stageIndex}: ${reason}`,
    summary,
    untilMs: untilMs && Math.max(untilMs, Date.now() + MIN_TIMER_MS),
  };
}
