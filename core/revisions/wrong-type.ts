/** Says why Kubernetes cannot decode a value as the type of its field. Only quantities are quoted: others may be secret. */
import { isFields } from '../util/plain-json.ts';
import { truncateText } from '../util/truncate.ts';

const QUANTITY = /^[+-]?(\d+\.?\d*|\.\d+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?\d+)?$/;
const SIZE = /^(\d+(?:\.\d+)?) *([kmgtpe])(i?)b?$/i;
const MAX_QUOTED_LENGTH = 40;

function nameType(value: unknown): string {
  if (Array.isArray(value)) return 'a list';
  return isFields(value) ? 'a map' : `a ${typeof value}`;
}

function mismatch(wanted: string, value: unknown, advice?: string | false): string {
  return `must be ${wanted}, not ${nameType(value)}${advice ? `; ${advice}` : ''}`;
}

/** `type` is one of `TEMPLATE_FIELDS`. The contents of a list or a map are not checked. */
export function findWrongType(value: unknown, type: string, path: string): string | undefined {
  switch (type) {
    case 'string':
      return typeof value === 'string'
        ? undefined
        : mismatch('a string', value, typeof value !== 'object' && 'quote the value');
    case 'boolean':
      return typeof value === 'boolean'
        ? undefined
        : mismatch('true or false', value, (value === 'true' || value === 'false') && 'remove the quotes');
    case 'int32':
    case 'int64':
      return checkInteger(value, type === 'int32' ? 31 : 63, 'an integer');
    case 'intOrString':
      return typeof value === 'string' ? undefined : checkInteger(value, 31, 'an integer or a string');
    case 'quantity':
      return checkQuantity(value, path);
    default:
      return type.startsWith('[]') ? checkList(value) : checkMap(value);
  }
}

const checkList = (value: unknown): string | undefined =>
  Array.isArray(value) ? undefined : mismatch('a list', value, 'begin each item with "- "');

const checkMap = (value: unknown): string | undefined =>
  isFields(value) ? undefined : mismatch('a map', value, Array.isArray(value) && 'remove the "- "');

function checkInteger(value: unknown, bits: number, wanted: string): string | undefined {
  if (typeof value !== 'number')
    return mismatch(wanted, value, typeof value === 'string' && /^-?\d+$/.test(value) && 'remove the quotes');
  if (!Number.isInteger(value)) return `must be ${wanted}, not a fraction`;
  return value >= -(2 ** bits) && value < 2 ** bits ? undefined : `does not fit into ${bits + 1} bits`;
}

function checkQuantity(value: unknown, path: string): string | undefined {
  if (typeof value === 'number') return undefined;
  if (typeof value !== 'string') return mismatch('a quantity', value);
  if (QUANTITY.test(value.trim())) return undefined;
  const advice = path.endsWith('.cpu') ? 'a form such as 2 or 500m' : suggestSize(value);
  return `${JSON.stringify(truncateText(value, MAX_QUOTED_LENGTH))} is not a quantity; use ${advice}`;
}

function suggestSize(text: string): string {
  const [, number, letter, binary] = SIZE.exec(text.trim()) ?? [];
  if (letter === undefined) return 'a form such as 2, 512Mi or 1G';
  const prefix = letter.toUpperCase();
  return binary ? `${number}${prefix}i` : `${number}${prefix === 'K' ? 'k' : prefix} or ${number}${prefix}i`;
}
