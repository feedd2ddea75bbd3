export const countBy = <T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, number> =>
  new Map([...Map.groupBy(items, keyOf)].map(([key, { length }]) => [key, length]));
