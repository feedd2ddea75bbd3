/**
 * Invalid manifests and their expected errors. The same table runs against the API server's CEL and OpenAPI validation
 * (validation.test.ts) and against zod (crds/rule.test.ts), so that the two cannot drift apart.
 */
import { INVALID_BUDGETS } from './invalid-budgets.ts';
import { INVALID_COMPUTE } from './invalid-compute.ts';
import { INVALID_FLEETS } from './invalid-fleets.ts';
import { INVALID_HOOKS } from './invalid-hooks.ts';
import { INVALID_PLAYERS } from './invalid-players.ts';
import { INVALID_SELECTORS } from './invalid-selectors.ts';
import { INVALID_STEPS } from './invalid-steps.ts';
import { INVALID_WORKLOADS } from './invalid-workloads.ts';
import type { Changes, MakeManifest } from './objects.ts';

export interface InvalidCase {
  name: string;
  object: MakeManifest;
  /** Changes that make the object invalid. */
  set: Changes;
  /** Field path that the error must report. */
  wantPath: string;
  /** Substring of the error message, for rules that Holdfast defines. */
  wantMessage?: string;
}

export const INVALID_CASES: readonly InvalidCase[] = [
  ...INVALID_SELECTORS,
  ...INVALID_WORKLOADS,
  ...INVALID_BUDGETS,
  ...INVALID_STEPS,
  ...INVALID_FLEETS,
  ...INVALID_PLAYERS,
  ...INVALID_HOOKS,
  ...INVALID_COMPUTE,
];
