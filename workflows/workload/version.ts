/** The version of the workload workflow. A run keeps its version, and continue-as-new moves to the current one. */

/** The version is stored in the memo, because a `patched()` marker would add two history events to every run. */
export const VERSION_MEMO_KEY = 'holdfastRules';

export const WORKLOAD_VERSION = 6;

export const versionMemo = (): Record<string, number> => ({ [VERSION_MEMO_KEY]: WORKLOAD_VERSION });

/** Throws a plain Error, which fails only the workflow task. The task is retried until a newer worker picks it up. */
export function assertSupportedVersion(memo: Record<string, unknown> | undefined): void {
  const version = Number(memo?.[VERSION_MEMO_KEY]);
  if (version > WORKLOAD_VERSION) throw new Error(`this worker does not support workflow version ${version}`);
}
