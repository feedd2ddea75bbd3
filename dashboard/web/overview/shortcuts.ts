import { useEffect } from 'preact/hooks';

/** `/` goes to the search. From there, the arrow keys move between the rows. */
export function useOverviewKeys(): void {
  useEffect(() => {
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
}

function onKey(event: KeyboardEvent): void {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey || !(target instanceof HTMLElement)) return;
  const search = document.querySelector<HTMLElement>('input[type=search]');
  const order = [search, ...document.querySelectorAll<HTMLElement>('.row-link')];
  const index = order.indexOf(target);
  const offset = { ArrowDown: 1, ArrowUp: -1 }[key];
  const isSearchKey = key === '/' && !target.matches('input, select');
  const next = isSearchKey ? search : offset && index >= 0 ? order[index + offset] : undefined;
  if (!next) return;
  event.preventDefault();
  next.focus();
}
