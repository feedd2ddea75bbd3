/**
 * Invalid manifests and their expected errors. The same table runs against the API server's CEL and OpenAPI validation
 * (validation.test.ts) and against zod (crds/rule.test.ts), so that the two cannot drift apart.
 */
import { NONSENSE_IN_BUDGETS } from './invalid-budgets.ts';
import { NONSENSE_IN_HOOKS } from './invalid-hooks.ts';
import { NONSENSE_IN_SELECTORS } from './invalid-selectors.ts';
import { NONSENSE_IN_STEPS } from './invalid-steps.ts';
import { NONSENSE_IN_WORKLOADS } from './invalid-workloads.ts';
import type { Changes, MakeManifest } from './objects.ts';

export interface Nonsense {
  name: string;
  object: MakeManifest;
  /** Changes that make the object invalid. */
  set: Changes;
  /** Field path that the error must report. */
  wantPath: string;
  /** Substring of the error message, for rules that Holdfast defines. */
  wantMessage?: string;
}

export const NONSENSE: readonly Nonsense[] = [
  ...NONSENSE_IN_SELECTORS,
  ...NONSENSE_IN_WORKLOADS,
  ...NONSENSE_IN_BUDGETS,
  ...NONSENSE_IN_STEPS,
  ...NONSENSE_IN_HOOKS,
];
