import { expect, test } from 'vitest';
import { CANARY_ANNOTATION } from './api.ts';
import { readCanarySettings } from './canary-annotation.ts';

const TRAFFIC = 'traffic: {stableService: web, canaryService: web-canary}\n';

const read = (text: string): ReturnType<typeof readCanarySettings> =>
  readCanarySettings({ metadata: { name: 'web', annotations: { [CANARY_ANNOTATION]: text } } });

test.each([
  ['steps:\n- pause:', { pause: null }],
  ['steps:\n- partition: 80%\n  pause:', { partition: '80%', pause: null }],
  ['steps: [{pause: {duration: 1h30m}}]', { pause: { duration: '1h30m' } }],
  ['steps: [{pause: {duration: "60"}}]', { pause: { duration: '60' } }],
])('accepts %j', (text, step) => {
  expect(read(text)).toMatchObject({ steps: [step] });
});

test.each([
  [
    'steps: [{setWeight: 20}]',
    'steps[0].setWeight is not a known field: write "weight: 20" with traffic, or else "canaryReplicas: 20%"',
  ],
  ['steps: [{setWeight: 5%}]', 'write "weight: 5" with traffic, or else "canaryReplicas: 5%"'],
  ['steps: [{setWeight: {toString: 1}}]', 'write "weight: 20" with traffic, or else "canaryReplicas: 20%"'],
  ['steps: [{analysis: {}}]', 'steps[0].analysis is not a known field: write "hook: {templateName: NAME}"'],
  ['analysis: {}', '"backgroundHook: {templateName: NAME}"'],
  ['stepWeight: 10', 'stepWeight is not a known field: write a step for each weight'],
  ['trafficRouting: {}', 'trafficRouting is not a known field: write "traffic: {'],
  ['canary: {steps: []}', 'write steps at the top level'],
  ['steps: [{Pause: {}}]', 'steps[0].Pause is not a known field: write pause instead'],
  ['steps: [{puase: {}}]', 'write pause instead'],
  ['steps: [{hook: {template_name: a}}]', 'steps[0].hook.template_name is not a known field: write templateName'],
  ['max-unavailible: 1', 'write maxUnavailable instead'],
  ['steps:\n- pause:\n  duration: 5m', 'steps[0].duration is not a known field: it belongs under pause'],
  ['partition: 1', 'partition is not a known field: it belongs under steps'],
  ['steps: [{maxSurge: 1}]', 'steps[0].maxSurge is not a known field: it belongs at the top level'],
  ['steps: [{constructor: 1}]', 'the fields here are canaryReplicas, partition, pause, hook, onFailure'],
  ['steps: [{partition: "8"}]', 'steps[0].partition: write 8 without quotes'],
  ['steps: [{canaryReplicas: "1"}]', 'steps[0].canaryReplicas: write 1 without quotes'],
  ['steps: [{canaryReplicas: 0}]', 'steps[0].canaryReplicas: must be a count or a percentage from 1'],
  ['steps: [{canaryReplicas: 1, partition: 4}]', 'steps[0].partition: A step cannot have both canaryReplicas'],
  ['maxSurge: "2"', 'maxSurge: write 2 without quotes'],
  ['steps: [{partition: 120%}]', 'steps[0].partition: must be a count or a percentage up to 100%'],
  ['steps: [{pause: 5m}]', 'steps[0].pause: must be {} to wait for a resume, or have a duration'],
  ['steps: [{pause: {duration: 1d}}]', 'steps[0].pause.duration: must be a number of seconds or a duration'],
  ['steps: [{pause: {duration: -5}}]', 'steps[0].pause.duration: must be a number of seconds'],
  ['steps: [{pause: {duration: ""}}]', 'steps[0].pause.duration: must be a number of seconds'],
  ['steps: [{hook: check}]', 'steps[0].hook: must be an object, such as {templateName: NAME}'],
  ['steps: [{hook: {}}]', 'steps[0].hook.templateName: needs a value'],
  [
    'steps: [{hook: {templateName: a, args: [{name: b, value: 1}]}}]',
    'args[0].value: must be a string: put it in quotes',
  ],
  ['steps: [{hook: {templateName: a}, onFailure: Abort}]', 'steps[0].onFailure: must be pause or abort'],
  ['prewarm: "true"', 'prewarm: write true without quotes'],
  ['steps: {partition: 1}', 'steps: must be a list'],
  ['steps: [pause]', 'steps[0]: must be an object'],
  [
    'steps: [{pause: {}}, {}]',
    'steps[1]: A step needs at least one of canaryReplicas, partition, weight, pause and hook.',
  ],
  ['steps:\n\t- pause: {}', 'line 2 is indented with a tab: use spaces'],
  ['steps:\n- partition: 1\n\tpause: {}', 'line 3 is indented with a tab: use spaces'],
  ['steps: [{weight: 5}]', 'steps[0].weight needs traffic'],
  [`${TRAFFIC}steps: [{partition: 80%}]`, 'steps[0].partition cannot be used with traffic'],
  [`${TRAFFIC}maxSurge: 1`, 'maxSurge cannot be used with traffic'],
  [`${TRAFFIC}steps: [{weight: 5%}]`, 'steps[0].weight: must be a whole number from 0 to 100'],
  [`${TRAFFIC}steps: [{weight: 101}]`, 'steps[0].weight: must be a whole number from 0 to 100'],
  [`${TRAFFIC}steps: [{canaryReplicas: 0%}]`, 'steps[0].canaryReplicas: must be a count or a percentage from 1'],
  ['traffic: {stableService: web, canaryService: web}', 'traffic.canaryService: must differ'],
  ['traffic: {stableService: web}', 'traffic.canaryService: needs a value'],
])('explains %j', (text, message) => {
  expect(read(text)).toContain(message);
});

test('names each unknown field once', () => {
  const message = read('steps: [{setWeight: 20}, {Pause: {}}, {setWeight: 50}]') as string;
  expect(message.match(/\S+(?= is not a known field)/g)).toEqual(['steps[0].setWeight', 'steps[1].Pause']);
});

test.for([
  ['[{name: t, value: abc,s3cr3t}]', 'backgroundHook.args[0] has an unknown field, or a value that needs quotes'],
  ['[{name: t, value:s3cr3t}]', 'backgroundHook.args[0] has an unknown field'],
  ['\n  - name: t\n    value: abc\ns3cr3t: x', 'it has an unknown field'],
  ['[{name: t, value: *s3cr3t}]', 'it must be YAML without aliases'],
  ['[{name: t, value: "\\Us3cr3t12"}]', 'at line 3, column 28'],
  ['[{name: t, value: !s3cr3t!x y}]', 'it must be YAML'],
  ['\n  - name: t\n    value: |s3cr3t', 'it must be YAML'],
  ['[{name: t, value: [s3cr3t]}]', 'args[0].value: must be a string'],
])('does not quote the malformed hook arguments %j', ([args, hint]) => {
  const message = read(`backgroundHook:\n  templateName: h\n  args: ${args}`);
  expect(message).toContain(hint);
  expect(message).not.toContain('s3cr3t');
});

test('parses each text once, and forgets old texts', () => {
  const first = read('steps: [{partition: 1}]');
  expect(read('steps: [{partition: 1}]')).toBe(first);
  for (let count = 2; count < 300; count += 1) read(`steps: [{partition: ${count}}]`);
  expect(read('steps: [{partition: 1}]')).not.toBe(first);
});
