/** Orders equal scale-in candidates so that the pods that stay are spread over zones, and then over nodes. */
import type { PodView } from './pod-view.ts';
import type { NodeSummary } from './types.ts';

/** Counts the remaining pods in each zone, or on each node. */
class DomainCounts {
  readonly #counts = new Map<string, number>();
  readonly #domainOf: (view: PodView) => string;

  constructor(views: readonly PodView[], domainOf: (view: PodView) => string) {
    this.#domainOf = domainOf;
    for (const domain of views.map(domainOf)) this.#counts.set(domain, (this.#counts.get(domain) ?? 0) + 1);
  }

  /**
   * Removes the pods from the counts, and returns them so that each comes from the fullest domain at its turn. Ties
   * keep their order.
   */
  takeFullestFirst(views: readonly PodView[]): PodView[] {
    const ranked = views.map((view) => {
      const domain = this.#domainOf(view);
      const count = this.#counts.get(domain) ?? 0;
      this.#counts.set(domain, count - 1);
      return { view, count };
    });
    return ranked.sort((a, b) => b.count - a.count).map(({ view }) => view);
  }
}

/** `groups` are in deletion order, and only the order within each changes. `remaining` includes their pods. */
export function orderBySpread(
  groups: readonly PodView[][],
  remaining: readonly PodView[],
  nodes: Record<string, NodeSummary>,
): PodView[] {
  const nodeOf = ({ pod }: PodView) => pod.spec.nodeName ?? '';
  const byNode = new DomainCounts(remaining, nodeOf);
  const byZone = new DomainCounts(remaining, (view) => nodes[nodeOf(view)]?.zone ?? '');
  return groups.flatMap((group) => byZone.takeFullestFirst(byNode.takeFullestFirst(group)));
}
