import { expect, test } from 'vitest';
import { seededRandom } from '../../test/chaos/seeded.ts';
import { compareSortKeys, sortKeyOf } from './sort-key.ts';

test('orders by name and then by ID, as a numeric collator does', () => {
  const { compare } = new Intl.Collator('en', { numeric: true });
  const random = seededRandom(1);
  const pick = (list: string[]): string => list[Math.floor(random() * list.length)]!;
  const parts = ['', '', '-', '.', '0', '00', '1', '2', '9', '10', '12345678901234567890', 'a', 'z', 'shard'];
  const members = Array.from({ length: 1_000 }, () => {
    const name = `${pick(['a', '1'])}${pick(parts)}${pick(parts)}${pick(parts)}`;
    return { name, id: `${pick(['', 'eu/', 'eu-2/', 'eu-10/'])}${pick(['deployment', 'gamedeployment'])}/${name}` };
  });
  expect(members.toSorted((left, right) => compareSortKeys(sortKeyOf(left), sortKeyOf(right)))).toEqual(
    members.toSorted((left, right) => compare(left.name, right.name) || compare(left.id, right.id)),
  );
});
