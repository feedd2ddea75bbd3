/** Keeps the user's place in the overview, while its rows arrive and move. */
import { useLayoutEffect } from 'preact/hooks';
import { type OverviewFilter, overviewUrl, readPlace } from '../routes.ts';

/** Call it where the rows are drawn. The browser restores the position too early, while the page is still empty. */
export function useScrollPosition(filter: OverviewFilter): void {
  useLayoutEffect(() => {
    const place = readPlace();
    if (place && overviewUrl(place.filter) === overviewUrl(filter)) scrollTo(0, place.scrollY);
  }, []);
}

/** Returns the address of the focused row. A row that changes its group is a new element, which gets the focus again. */
export function useFocusedRow(): string | undefined {
  const focused = document.activeElement?.closest('.row-link');
  const url = focused?.getAttribute('href') ?? undefined;
  // The page must not jump for someone who uses the mouse.
  const preventScroll = !focused?.matches(':focus-visible');
  useLayoutEffect(() => {
    if (url === undefined || document.activeElement !== document.body) return;
    document.querySelector<HTMLElement>(`.row-link[href="${CSS.escape(url)}"]`)?.focus({ preventScroll });
  });
  return url;
}
