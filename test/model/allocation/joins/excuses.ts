/** Every exception to the promises about joins, counters and lists. */
import { Excuses } from '../../excuses.ts';

const [allocator, sdk] = ['reference/allocator.md', 'reference/agones-sdk.md'];

export const excuses = new Excuses({
  lastSeat: {
    page: sdk,
    sentence:
      'A change of the game is acknowledged before it is written, so an allocation can take the same last seat.',
  },
  killedSidecar: { page: sdk, sentence: 'Calls that it had not written yet are lost' },
  lateWrite: { page: sdk, sentence: 'A write that was under way can still arrive after the restart.' },
  shutdown: { page: sdk, sentence: 'A retired pod loses its claims' },
  forgottenId: {
    page: allocator,
    sentence:
      "A server remembers its claim's ID and those of its latest 256 joins; an older ID counts as a new request.",
  },
  endedClaim: { page: allocator, sentence: 'Once its claim or join has ended, an ID counts as a new request.' },
  unansweredRelease: { page: allocator, sentence: 'A release that had no answer may still take effect.' },
  uncopiedLock: {
    page: sdk,
    sentence: 'If the claim is released before that copy is written, the pod keeps its earlier value.',
  },
});
