/** Every exception to the promises about joins, counters and lists. */
import { Excuses } from '../../excuses.ts';

const [allocator, sdk] = ['reference/allocator.md', 'reference/agones-sdk.md'];

export const excuses = new Excuses({
  closedWatch: { page: sdk, sentence: 'A watch shows only the joins that reach the sidecar while it is open.' },
  unseenRelease: { page: sdk, sentence: 'A claim that is released before the sidecar learns of it is not shown' },
  killedSidecar: { page: sdk, sentence: 'Calls that it had not written yet are lost' },
  lateWrite: { page: sdk, sentence: 'A write that was under way can still arrive after the restart.' },
  shutdown: { page: sdk, sentence: 'A retired pod loses its claims' },
  forgottenId: {
    page: allocator,
    sentence: "After that time, a server remembers only its claim's ID and those of its latest 256 joins.",
  },
  endedClaim: { page: allocator, sentence: 'Once its claim or join has ended, an ID counts as a new request.' },
  unansweredRelease: { page: allocator, sentence: 'A release that had no answer may still take effect.' },
  uncopiedLock: {
    page: sdk,
    sentence: 'If the claim is released before that copy is written, the pod keeps its earlier value.',
  },
});
