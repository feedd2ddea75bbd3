/** The settings of a workload with which `spec.players.leaveServices` cannot work. */
import type { Rule } from './rule.ts';

interface Spec {
  players?: { leaveServices?: boolean };
  disableReadinessGate?: boolean;
  fleet?: object;
}

const IS_SET = 'has(self.players) && has(self.players.leaveServices) && self.players.leaveServices';

const refuse = (cel: string, isWrong: (spec: Spec) => boolean, message: string): Rule<Spec> => ({
  cel: `!(${IS_SET} && ${cel})`,
  message,
  reason: 'FieldValueInvalid',
  fieldPath: '.players.leaveServices',
  isValid: (spec) => !(spec.players?.leaveServices && isWrong(spec)),
});

export const leavingNeedsGate = refuse(
  'has(self.disableReadinessGate) && self.disableReadinessGate',
  ({ disableReadinessGate }) => disableReadinessGate === true,
  'leaveServices needs the readiness gate, so it cannot be used with disableReadinessGate.',
);

export const leavingExcludesFleet = refuse(
  'has(self.fleet)',
  ({ fleet }) => fleet !== undefined,
  'leaveServices cannot be used with fleet, whose players are sent to a pod and not to a Service.',
);
