/** Collects the entries of one run. It takes the events one by one, so that no history is held in memory. */

import type { AuditEntry, Fact } from '../../core/audit/entry.ts';
import { describeSubject } from '../../core/audit/sender.ts';
import { fieldsOf } from '../../core/util/plain-json.ts';
import { printable } from '../../core/util/printable.ts';
import {
  describeReceived,
  namesItsCommand,
  type ReceivedCommand,
  readCommand,
  readRejection,
} from './command-facts.ts';
import {
  decode,
  describeEvent,
  describeRecord,
  describeReset,
  describeResult,
  describeStart,
  findResult,
  readInput,
} from './event-facts.ts';
import { beginsNotes, readOldHookPod } from './old-formats.ts';
import { toMs, toPosition } from './position.ts';
import { ENTRY_KINDS } from './scope.ts';
import type { HistoryEvent, Run } from './types.ts';

interface PendingCommand extends ReceivedCommand {
  event: HistoryEvent;
  /** The number of the workflow task that handles it. */
  task: number;
}

function objectOf(workflowId: string): Pick<AuditEntry, 'namespace' | 'kind' | 'name'> {
  const [prefix = '', namespace = '', name = ''] = printable(workflowId).split('/');
  return { namespace, kind: ENTRY_KINDS.find((kind) => kind.toLowerCase() === prefix) ?? prefix, name };
}

export class RunReader {
  readonly #run: Run;
  readonly #pod: string | undefined;
  readonly #entries: AuditEntry[] = [];
  readonly #commands: PendingCommand[] = [];
  readonly #controllers = new Set<string | null | undefined>();
  #completedTasks = 0;
  #firstTaskWithNotes = Number.POSITIVE_INFINITY;
  /** A reset copies events from its base run, and then repeats the later commands. The base run has their entries. */
  #phase: 'copied' | 'repeated' | 'own' = 'own';
  #isSuccessfulHook = false;
  #hookPod: unknown;

  /** With `pod`, it keeps only a hook for that pod, a record, and the commands that name the pod. */
  constructor(run: Run, pod?: string) {
    this.#run = run;
    this.#pod = pod;
  }

  add(event: HistoryEvent): void {
    this.#follow(event);
    const { runId } = this.#run;
    if (event.workflowTaskFailedEventAttributes?.newRunId === runId) {
      this.#phase = 'repeated';
      this.#entries.push(this.#toEntry(event, describeReset(event)));
    } else if (this.#phase === 'repeated' && event.workflowTaskScheduledEventAttributes) this.#phase = 'own';
    if (this.#phase !== 'own') return;
    const fact = describeEvent(event) ?? this.#describeBoundary(event);
    if (fact === undefined) this.#addCommand(event);
    else this.#entries.push(this.#toEntry(event, fact));
  }

  /** In no particular order. */
  finish(): AuditEntry[] {
    const pod = this.#pod;
    const keepsAll = pod === undefined || pod === this.#hookPod || this.#run.type === 'auditRecord';
    const received = this.#commands.filter(({ input }) => keepsAll || fieldsOf(input).pod === pod);
    // A note is a timer, which has no field that leads to its command.
    const subjects = received.map(({ verb }) => describeSubject(verb, pod));
    const entries = this.#entries.filter(
      ({ message }) => keepsAll || subjects.some((each) => message.startsWith(each)),
    );
    const commands = received.flatMap((command) => {
      const hasNote = command.task >= this.#firstTaskWithNotes;
      // The client of a Command is a controller, which says nothing about the user.
      const isDelivered = namesItsCommand(command) || this.#controllers.has(command.client);
      if (hasNote && isDelivered) return [];
      return [this.#toEntry(command.event, describeReceived(command, hasNote))];
    });
    return [...entries, ...commands];
  }

  /**
   * Like `finish()`, but a hook that has succeeded leaves only one note, as an entry of its owner. A rollout runs a
   * hook for each pod, and their details would bury its own entries.
   */
  summarize(): AuditEntry[] {
    const entries = this.finish();
    const notes = entries.filter(({ type }) => type === 'Note');
    const result = notes.pop();
    const { owner } = this.#run;
    if (!this.#isSuccessfulHook || result === undefined || owner === undefined) return entries;
    const interventions = entries.filter(({ type }) => type !== 'Start' && type !== 'Note');
    // The first note of a pod's hook says who asked for it. That of any other hook is a measurement.
    const message = notes[0] ? `${result.message}; ${notes[0].message}` : result.message;
    return [...interventions, { ...result, ...objectOf(owner), message }];
  }

  #follow(event: HistoryEvent): void {
    const result = findResult(event)?.payload;
    if (result && this.#run.type === 'hookRun')
      this.#isSuccessfulHook = fieldsOf(decode(result)).phase === 'Successful';
    const started = event.workflowExecutionStartedEventAttributes;
    if (started?.originalExecutionRunId && started.originalExecutionRunId !== this.#run.runId) this.#phase = 'copied';
    if (started && this.#run.type === 'hookRun') {
      const occasion = fieldsOf(readInput(event).occasion);
      this.#hookPod = occasion.pod ?? readOldHookPod(occasion);
    }
    const completed = event.workflowTaskCompletedEventAttributes;
    if (completed) this.#completedTasks += 1;
    const signal = event.workflowExecutionSignaledEventAttributes;
    const controller = (started ?? completed ?? (signal?.signalName === 'wake' ? signal : undefined))?.identity;
    if (controller) this.#controllers.add(controller);
    if (beginsNotes(event)) this.#firstTaskWithNotes = Math.min(this.#firstTaskWithNotes, this.#completedTasks);
  }

  /** The workflow `workload` starts and ends with its object, and also whenever it is rebuilt. */
  #describeBoundary(event: HistoryEvent): Fact | undefined {
    if (this.#run.type === 'workload') return undefined;
    const started = event.workflowExecutionStartedEventAttributes;
    if (this.#run.type === 'auditRecord') return started ? describeRecord(event) : undefined;
    if (started) return started.continuedExecutionRunId ? undefined : describeStart(event);
    const result = findResult(event);
    const hasNotes = this.#entries.some(({ type }) => type === 'Note');
    return result && !hasNotes ? describeResult(result.payload) : undefined;
  }

  #addCommand(event: HistoryEvent): void {
    const command = readCommand(event);
    // A signal precedes its workflow task, and an update is recorded as a result of its task.
    if (command) this.#commands.push({ ...command, event, task: this.#completedTasks + (command.updateId ? 0 : 1) });
    const rejection = readRejection(event);
    const rejected = rejection && this.#commands.findLast(({ updateId }) => updateId === rejection.updateId);
    if (rejected) rejected.rejection = rejection.message;
  }

  #toEntry(event: HistoryEvent, { type, message, details, client, stop }: Fact): AuditEntry {
    const workflowId = printable(this.#run.workflowId);
    const { runId } = this.#run;
    return {
      time: new Date(toMs(event.eventTime)).toISOString(),
      ...objectOf(workflowId),
      type,
      message: printable(message),
      ...(details && { details: details.map((line) => printable(line)) }),
      ...(client && { client: printable(client) }),
      ...(stop && { stop }),
      workflowId,
      runId,
      eventId: Number(event.eventId),
      position: toPosition(runId, event),
    };
  }
}
