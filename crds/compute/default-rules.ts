/**
 * The transition rules of the fields whose defaults are in the status. They compare the values in effect, so a manifest may
 * write such a value out, or drop it. Without a record in the status, an absent field has the default of 0.9.
 */
import type { Rule } from '../rule.ts';

function recorded(path: string, otherwise: string): string {
  const keys = ['status', ...path.split('.')];
  const isSet = keys.map((_, index) => `has(oldSelf.${keys.slice(0, index + 1).join('.')})`).join(' && ');
  return `(${isSet} ? oldSelf.status.${path} : ${otherwise})`;
}
const valueOr = (path: string, otherwise: string): string => `(has(${path}) ? ${path} : ${otherwise})`;

/** A placement that is not Bound can be given up. Only the record tells which disk it was to have. */
export const CAN_CHOOSE_STORAGE =
  "(!has(oldSelf.status) || !has(oldSelf.status.placement) || has(oldSelf.status.rootStorage) && oldSelf.status.placement.state != 'Bound')";

const STORAGE_IN_EFFECT = recorded('rootStorage', valueOr('oldSelf.spec.root.storage', "'NodeLocal'"));
const NEW_STORAGE = valueOr('self.spec.root.storage', recorded('rootStorage', "'NodeLocal'"));
const IS_STORAGE_UNEDITED = `${valueOr('self.spec.root.storage', "''")} == ${valueOr('oldSelf.spec.root.storage', "''")}`;

const modeOf = (vm: string): string =>
  valueOr(`${vm}.spec.network.mode`, recorded('placement.machine.networkMode', "'Bridge'"));
const [MODE, OLD_MODE] = [modeOf('self'), modeOf('oldSelf')];

export const STORAGE_IMMUTABLE = 'The field storage is immutable once the VM has a disk.';

export const defaultRules: Rule<unknown>[] = [
  {
    cel: `${CAN_CHOOSE_STORAGE} || ${IS_STORAGE_UNEDITED} || ${NEW_STORAGE} == ${STORAGE_IN_EFFECT}`,
    message: STORAGE_IMMUTABLE,
    reason: 'FieldValueInvalid',
    fieldPath: '.spec.root.storage',
  },
  {
    // A guest with a static address would keep that of its first boot.
    cel: `${MODE} == ${OLD_MODE} || self.spec.network.addressing == 'DHCP' && ${MODE} in ['Bridge', 'Nat'] && ${OLD_MODE} in ['Bridge', 'Nat']`,
    message: 'The mode can change only between Bridge and Nat, and only with addressing DHCP.',
    reason: 'FieldValueInvalid',
    fieldPath: '.spec.network.mode',
  },
];
