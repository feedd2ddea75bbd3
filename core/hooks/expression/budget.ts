/** The work limit of one evaluation. Every operation whose cost depends on its input must charge this budget. */

import type { Dialect } from '../../../crds/metric.ts';
import { EvaluationError } from './errors.ts';
import { LIMITS } from './syntax.ts';

/** One step is the cost of visiting one syntax tree node. */
const CHARACTERS_PER_STEP = 64;

/** The source column of an operator and the budget it charges. */
export interface OperatorContext {
  column: number;
  budget: Budget;
  dialect: Dialect;
}

export class Budget {
  #remaining: number = LIMITS.steps;

  /** @throws EvaluationError at `column` if the budget is exhausted. */
  spend(steps: number, column: number): void {
    this.#remaining -= steps;
    if (this.#remaining < 0) throw new EvaluationError('the expression takes too many steps', column);
  }

  /** @throws EvaluationError at `column` if the budget is exhausted. */
  spendOnText(characters: number, column: number): void {
    this.spend(Math.ceil(characters / CHARACTERS_PER_STEP), column);
  }
}
