/** Renders the field reference of a kind from its schema. */
import { API_VERSION_NAME } from '../../crds/api.ts';
import type { KindDefinition } from '../../crds/custom-resource.ts';
import { type StructuralSchema, toStructural } from '../../crds/structural.ts';
import { escapeText } from './markdown.ts';

/** Standard Kubernetes types, whose fields the Kubernetes API reference documents. */
const KUBERNETES_TYPES = [
  'spec.selector',
  'spec.template',
  'spec.volumeClaimTemplates',
  'spec.placement.clusterSelector',
  'status.conditions',
];
const MAX_INT32 = 2 ** 31 - 1;

/** `documentedIn` maps a field to the place that already lists its subfields. */
export function renderFields(definition: KindDefinition, documentedIn: Record<string, string> = {}): string {
  const { group, scope, kind, singular, description, spec, status } = definition;
  const sections = Object.entries({ spec, status }).flatMap(([name, schema]) =>
    schema === undefined ? [] : [`## ${name}`, listFields(toStructural(schema), [name], documentedIn).join('\n')],
  );
  const scopeNote = scope === 'Cluster' ? ', cluster-scoped' : '';
  const intro = `API version \`${group}/${API_VERSION_NAME}\`${scopeNote}. \`kubectl explain ${singular}\` shows the same descriptions.`;
  return [`# ${kind}`, escapeText(description), intro, ...sections].join('\n\n');
}

function listFields(schema: StructuralSchema, parents: string[], documentedIn: Record<string, string>): string[] {
  const { properties = {}, required = [] } = schema.items ?? schema;
  const indent = '  '.repeat(parents.length - 1);
  return Object.entries(properties).flatMap(([name, field]) => {
    const path = [...parents, name].join('.');
    const traits = [typeName(field), ...(required.includes(name) ? ['required'] : []), ...constraints(field)];
    const line = `${indent}- **\`${name}\`** (${traits.join(', ')}): ${escapeText(field.description ?? '')}`;
    if (path in documentedIn) return [`${line} For its fields, see ${documentedIn[path]}.`];
    return KUBERNETES_TYPES.includes(path) ? [line] : [line, ...listFields(field, [...parents, name], documentedIn)];
  });
}

function typeName(schema: StructuralSchema): string {
  if (schema.enum) return schema.enum.map((value) => `\`${value || '""'}\``).join(' or ');
  if (schema['x-kubernetes-int-or-string']) return 'integer or string';
  if (schema.items) return `list of ${typeName(schema.items)}`;
  if (schema.additionalProperties) return `map of ${typeName(schema.additionalProperties)}`;
  return schema.type ?? 'any';
}

/** The defaults that the controller applies are in the descriptions. Those of an object are shown on its fields. */
function constraints({ minimum = 0, maximum = MAX_INT32, maxItems, default: fallback }: StructuralSchema): string[] {
  return [
    minimum > 0 && `at least ${minimum}`,
    maximum < MAX_INT32 && `at most ${maximum}`,
    maxItems !== undefined && `at most ${maxItems} items`,
    fallback !== undefined && typeof fallback !== 'object' && `default \`${fallback}\``,
  ].filter((text) => text !== false);
}
