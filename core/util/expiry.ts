/** Deletes the entries whose time is `limitMs` or earlier. `times` must be in the order of its values. */
export function deleteExpired<Key>(times: Map<Key, number>, limitMs: number): void {
  for (const [key, atMs] of times) {
    if (atMs > limitMs) break;
    times.delete(key);
  }
}
