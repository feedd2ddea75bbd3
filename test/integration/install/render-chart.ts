import { parseAllDocuments } from 'yaml';
import type { Commands } from '../../support/commands.ts';

export const IMAGE = { repository: 'registry.example.com/holdfast' };

/** The objects that the chart renders, by `<kind>/<name>`. */
export async function renderChart(cluster: Commands, values: object = {}, ...flags: string[]) {
  const args = ['template', 'holdfast', 'deploy/chart', '--namespace=holdfast-system', ...flags];
  const documents = parseAllDocuments(await cluster.helm(args, { image: IMAGE, ...values }));
  const objects = documents.map((document) => document.toJS()).filter((object) => object !== null);
  return Object.fromEntries(objects.map((object) => [`${object.kind}/${object.metadata.name}`, object]));
}
