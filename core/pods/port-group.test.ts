import { expect, it } from 'vitest';
import { PortGroup } from './port-group.ts';

it.each([
  ['neighbors', 8304, 6, '1,2 3,4 5,6'],
  ['neighbors, with a number left over', 8304, 5, '1,2 3,4'],
  ['a port below the first', 8302, 4, '2,1 4,3'],
  ['ports with a gap', 8305, 8, '1,3 2,4 5,7 6,8'],
  ['two protocols on one number', 8303, 2, '1,1 2,2'],
  ['a revision that lacks the second port', undefined, 2, '1 2'],
  ['a revision that is too wide for it', 8313, 2, '1,11'],
])('a range holds %s', (_, query, to, expected) => {
  const ports = [{ name: 'game', containerPort: 8303 }, ...(query ? [{ name: 'query', containerPort: query }] : [])];
  const group = new PortGroup({ name: 'game', from: 1, to, with: ['query'] }, { containers: [{ name: 'a', ports }] });
  const places = Array.from({ length: group.size }, (_, index) => group.placeAt(index));
  expect(places.map((place) => group.numbersAt(place)).join(' ')).toBe(expected);
  expect([...Array(12).keys()].filter((number) => group.hasPlace(number))).toEqual(places);
  expect(group.placeAt(group.size)).toBe(group.first);
});
