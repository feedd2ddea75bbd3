/** The version of the workload workflow. A run keeps its version, and continue-as-new moves to the current one. */

/** The version is stored in the memo, because a `patched()` marker would add two history events to every run. */
export const RULES_MEMO = 'holdfastRules';

/** 5 is the oldest released version. */
export const WORKLOAD_RULES = 5;

export const rulesMemo = (): Record<string, number> => ({ [RULES_MEMO]: WORKLOAD_RULES });

/** Throws a plain Error, which fails only the workflow task. The task is retried until a newer worker picks it up. */
export function assertSupportedVersion(memo: Record<string, unknown> | undefined): void {
  const version = Number(memo?.[RULES_MEMO]);
  if (version > WORKLOAD_RULES) throw new Error(`this worker does not support workflow version ${version}`);
}
