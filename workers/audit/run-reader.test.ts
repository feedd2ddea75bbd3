import { expect, test } from 'vitest';
import type { AuditEntry } from '../../core/audit/entry.ts';
import { describeCommand } from '../../core/audit/sender.ts';
import { events, RUN } from '../../test/support/fixtures/history-events.ts';
import { RunReader } from './run-reader.ts';
import type { HistoryEvent, Run } from './types.ts';

function read(history: readonly HistoryEvent[], run: Partial<Run> = {}): AuditEntry[] {
  const reader = new RunReader({ ...RUN, ...run });
  for (const [index, event] of history.entries()) reader.add({ eventId: index + 1, ...event } as HistoryEvent);
  return reader.finish().sort((left, right) => left.eventId - right.eventId);
}

const messages = (history: readonly HistoryEvent[], run?: Partial<Run>): string[] =>
  read(history, run).map(({ message }) => message);

const { started, task, marker, note, timer, signal, update, completed } = events;

test('lists the start with its details, and the notes, but no other timer', () => {
  const history = [
    started('lobby', '- image `a`\n- by `helm`'),
    task,
    marker,
    timer(5000, 'pause'),
    note('done'),
    completed,
  ];
  expect(read(history)).toMatchObject([
    { type: 'Start', message: 'started: lobby', details: ['image `a`', 'by `helm`'], kind: 'GameDeployment' },
    { type: 'Note', message: 'done', namespace: 'games', name: 'lobby' },
  ]);
  expect(messages(history, { type: 'workload' })).toEqual(['done']);
  expect(messages([started('lobby', '', { continuedExecutionRunId: 'earlier' }), note('done')])).toEqual(['done']);
});

test('a command with a note adds only its client, and nothing if a controller has delivered it', () => {
  const input = { by: 'ana', reason: 'fine' };
  expect(
    messages([
      ...[task, marker, signal('resume', 'ana@laptop', input), signal('wake', 'leader'), task],
      ...[update('pause', 'leader', input), update('abort', 'new-leader', { commandUid: 'id' }), update('skip', 'cli')],
    ]),
  ).toEqual(['signal resume from client `ana@laptop`', 'update skip from client `cli`']);
});

test('in a run that was open at the upgrade, only the earlier commands lack notes', () => {
  const resume = signal('resume', 'cli', { by: 'ana', reason: 'fine' });
  expect(messages([resume, task, resume, task, marker])).toEqual([
    'signal resume from client `cli`, in the name of `ana` (not verified): `fine`',
    'signal resume from client `cli`',
  ]);
});

test('a run with the format memo has notes from its start', () => {
  const memo = { fields: { holdfastFormat: { data: Buffer.from('9') } } };
  const history = [started('', '', { memo }), signal('stop', 'cli', { by: 'ana' }), task];
  expect(messages(history, { type: 'computeNode' })).toEqual(['started', 'signal stop from client `cli`']);
});

test('a new rollout has notes without a marker, and a run with a marker but no note keeps its outcome', () => {
  const input = { payloads: [{ data: Buffer.from('{"start":{"rulesVersion":10}}') }] };
  const history = [started('', '', { input }), signal('resume', 'cli', 'fine'), task];
  expect(messages(history)).toEqual(['started', 'signal resume from client `cli`']);
  expect(messages([task, marker, completed])).toEqual(['ended']);
});

test('a command that was accepted and then refused says so', () => {
  const outcome = { failure: { message: 'not paused' } };
  const refused = { workflowExecutionUpdateCompletedEventAttributes: { meta: { updateId: 'id' }, outcome } };
  expect(messages([task, marker, update('resume', 'cli'), refused])).toEqual([
    'update resume from client `cli`; rejected: `not paused`',
  ]);
});

test('a reset run repeats nothing of its base run', () => {
  const reset = {
    workflowTaskFailedEventAttributes: { newRunId: RUN.runId, baseRunId: 'base', failure: { message: 'why' } },
  };
  expect(
    messages([
      ...[
        started('lobby', '', { originalExecutionRunId: 'base' }),
        task,
        note('copied'),
        reset,
        signal('abort', 'cli'),
      ],
      ...[{ workflowTaskScheduledEventAttributes: {} }, { workflowExecutionTimedOutEventAttributes: {} }],
      { workflowExecutionFailedEventAttributes: { failure: { message: 'broken' } } },
    ]),
  ).toEqual(['reset from run base: `why`', 'run timed out', 'run failed: `broken`']);
});

test('no text of a history reaches a terminal with its control characters', () => {
  const text = 'a\u001b[2J\u009b\u202e\r\nb';
  const history = [started(text, text), note(text), signal('resume', text, text)];
  const texts = read(history, { workflowId: `release/${text}/${text}` }).flatMap((entry) =>
    Object.values(entry).flat(),
  );
  expect(texts.length).toBeGreaterThan(30);
  expect(texts.join()).not.toMatch(/[\p{Cc}\p{Cf}]/u);
});

test.each([
  { phase: 'Successful', owner: 'gamedeployment/games/lobby', rows: ['GameDeployment/lobby: result; cause'] },
  { phase: 'Failed', owner: 'gamedeployment/games/lobby' },
  { phase: 'Successful', owner: undefined },
])('the summary of a $phase hook of $owner', ({ phase, owner, rows }) => {
  const reader = new RunReader({ ...RUN, type: 'hookRun', workflowId: 'hookrun/games/drain', owner });
  const result = { payloads: [{ data: Buffer.from(JSON.stringify({ phase })) }] };
  const end = { workflowExecutionCompletedEventAttributes: { result } };
  for (const event of [started('drain', ''), task, note('cause'), note('measured'), note('result'), end])
    reader.add(event);
  expect(reader.finish()).toHaveLength(4);
  expect(reader.summarize().map(({ kind, name, message }) => `${kind}/${name}: ${message}`)).toEqual(
    rows ?? ['started: drain', 'cause', 'measured', 'result'].map((message) => `HookRun/drain: ${message}`),
  );
});

test('a run that failed with a result has ended, and its note says how', () => {
  const details = { payloads: [{ data: Buffer.from('{"outcome":"Aborted"}') }] };
  const failure = { message: 'did not ship', applicationFailureInfo: { type: 'Unsuccessful', details } };
  const end = { workflowExecutionFailedEventAttributes: { failure } };
  expect(messages([task, note('ended as Aborted: why'), end])).toEqual(['ended as Aborted: why']);
  expect(messages([task, end])).toEqual(['ended as Aborted']);
});

const withInput = (value: unknown): object => ({ input: { payloads: [{ data: Buffer.from(JSON.stringify(value)) }] } });
const RECORD = { type: 'auditRecord', workflowId: 'pod/games/zone-0/1' };

test('a record is one entry, which is a stop if it has one', () => {
  const stop = { pod: 'zone-0', players: 7, isForced: true };
  expect(read([started('stopped', '- by `ana`', withInput({ stop })), task, completed], RECORD)).toMatchObject([
    { type: 'Stop', kind: 'Pod', name: 'zone-0', message: 'stopped', details: ['by `ana`'], stop },
  ]);
  for (const input of [{}, null, 'stop', { stop: [1] }, { stop: 'x' }])
    expect(read([started('restart', '', withInput(input)), task, completed], RECORD)).toMatchObject([
      { type: 'Command', message: 'restart' },
    ]);
});

test('a stop keeps only a bounded number of plain values', () => {
  const many = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`f${index}`, 'x'.repeat(5000)]));
  const stop = { reason: 'a\u001b[2J\u202eb', 'k\u001b': 1, ['__proto__']: 1, nested: {}, none: null, ...many };
  const fields = Object.entries(read([started('', '', withInput({ stop }))], RECORD)[0]!.stop!);
  expect(fields.slice(0, 2)).toEqual([
    ['reason', 'a [2J b'],
    ['f0', `${'x'.repeat(1023)}…`],
  ]);
  expect(fields).toHaveLength(32);
});

test("a pod's audit has its hooks and the commands that name it", () => {
  const ofPod = (type: string, ...history: HistoryEvent[]): string[] => {
    const reader = new RunReader({ ...RUN, type }, 'zone-1');
    for (const event of history) reader.add(event);
    return reader.finish().map(({ message }) => message);
  };
  const hook = (occasion: object): string[] =>
    ofPod('hookRun', started('', '', withInput({ occasion })), note('passed'));
  expect(hook({ pod: 'zone-1' })).toEqual(['started', 'passed']);
  expect(hook({ subject: 'pre-delete hook of pod `zone-1`' })).toEqual(['started', 'passed']);
  expect(hook({ pod: 'zone-10' })).toEqual([]);
  expect(hook({ subject: 'HookRun `zone-1`' })).toEqual([]);
  const skip = (pod: string): HistoryEvent[] => [
    update('skip', 'worker', { pod }),
    note(describeCommand({ verb: 'skip', pod, by: 'ana', reason: 'zone-1' }, 'yes')),
  ];
  expect(ofPod('workload', task, marker, ...skip('zone-10'), ...skip('zone-1'), signal('abort', 'cli'))).toEqual([
    'skip for pod `zone-1` by `ana` (verified): `zone-1`',
  ]);
});
