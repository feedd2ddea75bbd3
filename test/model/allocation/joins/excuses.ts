/** Every exception to the promises about joins, counters and lists. */
import { Excuses } from '../../excuses.ts';

export const excuses = new Excuses({
  closedWatch: 'A game misses the joins that arrive while its watch is closed',
  unseenRelease: 'a claim that is released before its sidecar sees it',
  killedSidecar: 'A killed SDK sidecar loses the calls that it had not stored yet',
  lateWrite: 'So can the last write of a killed SDK sidecar.',
  shutdown: '`Shutdown`, missed health pings or deleting the GameServer end all claims of a server.',
  forgottenId: 'After two minutes and 256 later joins, a retried join counts again.',
  endedClaim: 'Once its claim or join has ended, an ID counts as new.',
  unansweredRelease: 'A request or release that got no answer can still take effect.',
  uncopiedLock: 'If the claim that sets the label is released at once, the label can keep its old value',
});
