/**
 * Frees the space of unused data, also in a full bucket. restic copies what is still used out of partly used packs before
 * it deletes any pack, so a plain `restic prune` needs free space first.
 */
import { AgentError } from '../agent-common/failure.ts';
import { BUCKET_FULL } from './bucket-errors.ts';
import { EXIT, errorOf, type Restic } from './restic.ts';

/** Deletes the packs that nothing uses, such as those of a failed backup or prune. It writes only a lock and an index. */
const WITHOUT_COPIES = '--max-repack-size=0';
/** From 32 MiB, which covers one pack, to 32 GiB. Each step makes room for the next. */
const STEPS = Array.from({ length: 11 }, (_, step) => `--max-repack-size=${32 * 2 ** step}M`);

export async function prune(restic: Restic): Promise<void> {
  // This comes first, because a bucket that the copies have filled may refuse even a lock.
  await runPrune(restic, WITHOUT_COPIES);
  if ((await tryPrune(restic)) === undefined) return;
  for (const flags of [...STEPS.map((step) => [step]), []]) {
    const full = await tryPrune(restic, ...flags);
    if (full !== undefined) throw full;
  }
}

/** If the copies do not fit, deletes them and returns the error. */
async function tryPrune(restic: Restic, ...flags: string[]): Promise<AgentError | undefined> {
  try {
    await runPrune(restic, ...flags);
    return undefined;
  } catch (error) {
    if (!(error instanceof AgentError) || error.reason !== BUCKET_FULL) throw error;
    await runPrune(restic, WITHOUT_COPIES);
    return error;
  }
}

async function runPrune(restic: Restic, ...flags: string[]): Promise<void> {
  const result = await restic.attempt(['prune', ...flags], { maxBytes: 0 });
  if (result.code !== EXIT.ok) throw errorOf(result, 'PruneFailed');
}
