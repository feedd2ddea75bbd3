import { WITHOUT_HOOK_ANNOTATION } from '../../core/pods/stop-commands.ts';
import type { Commands } from './commands.ts';

/** Deletes all game workloads of a namespace, without waiting for the matches, hooks and players that a test has left. */
export async function deleteGames(kubectl: Commands['kubectl'], ...flags: string[]): Promise<void> {
  const args = ['delete', 'gamedeployments,gamestatefulsets', '--all', ...flags];
  await kubectl(...args, '--wait=false');
  // Fails for a pod that is gone by then, and still annotates the others.
  await kubectl('annotate', 'pods', '--all', '--overwrite', `${WITHOUT_HOOK_ANNOTATION}=true`).catch(() => {});
  await kubectl(...args);
}
