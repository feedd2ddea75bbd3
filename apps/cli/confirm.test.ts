import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { confirmFailure } from './confirm.ts';

const start = () => new ReleaseScenario([stageOf('a', { maxConcurrent: 2 })], ['a-1', 'a-2']).settle();
const halted = () => start().set('a-1', { state: 'Failed' }).settle();
const skip = (release: ReleaseScenario, answer: (question: string) => string | undefined) =>
  confirmFailure(
    'skip',
    async () => release.release,
    async (question) => answer(question),
  );

test('without a failure, nobody is asked', () => skip(start(), () => expect.unreachable()));

test('the question names the failure, and yes passes it', () =>
  skip(halted(), (question) => {
    expect(question).toMatch(/^A member of stage a failed.*\n.* \[y\/N\] $/);
    return ' Yes';
  }));

test.each([
  [undefined, /^A member of stage a failed.*\nNothing was sent\. To skip despite this failure, add --yes$/],
  ['', /^Nothing was sent$/],
  ['yesterday', /^Nothing was sent$/],
])('the answer %j sends nothing', (answer, message) => expect(skip(halted(), () => answer)).rejects.toThrow(message));

test('yes does not pass a failure that came after the question', async () => {
  const release = halted();
  const answerLate = () => {
    release.set('a-2', { state: 'Failed' }).settle();
    return 'y';
  };
  await expect(skip(release, answerLate)).rejects.toThrow('has changed since the question');
});
