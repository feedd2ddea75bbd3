/** Renders the field reference of a kind from its schema, after a sample manifest. */
import { isDeepStrictEqual } from 'node:util';
import type { KindDefinition } from '../../crds/custom-resource.ts';
import { type StructuralSchema, toStructural } from '../../crds/structural.ts';
import { describeSpec, describeStatus, elementOf, findShorthand, SHORTHANDS } from './field-text.ts';
import { code, escapeText, joinWords } from './markdown.ts';
import type { StatusOptions } from './status-fields.ts';

/** Standard Kubernetes types, whose fields the Kubernetes API reference documents. */
const KUBERNETES_TYPES = [
  'spec.selector',
  'spec.template',
  'spec.volumeClaimTemplates',
  'spec.placement.clusterSelector',
  'status.conditions',
];

/** A field with this many subfields gets a heading, if it is at the top level or in a long section. */
const MIN_SECTION_FIELDS = 5;
const LONG_SECTION_FIELDS = 25;

export interface PageOptions extends StatusOptions {
  /** Maps a field to the place that already lists its subfields. */
  documentedIn?: Record<string, string>;
  /** Maps a field to an earlier one of the page. The subfields that are identical in that one are only named. */
  similarTo?: Record<string, string>;
  /** A similar kind and a link to its page. Fields that are identical in that kind are only named. */
  base?: { definition: KindDefinition; link: string };
}

interface Field {
  path: string[];
  /** What follows the name: the type, the constraints and the description. */
  text: string;
  /** Names the subfields that are described in another place. */
  shared?: string;
  children: Field[];
}

/** A schema that is described in another place. */
interface Base {
  schema: StructuralSchema | undefined;
  place: string;
}

interface Page extends PageOptions {
  /** The schema of the whole object, with `spec` and `status`. */
  root: StructuralSchema;
  /** The first field of the page with each set of subfields, by their schema. */
  firstWithFields: Map<string, string>;
}

export function renderFields(definition: KindDefinition, manifest: string, options: PageOptions = {}): string {
  const { scope, kind, singular, description } = definition;
  const page: Page = { ...options, root: rootOf(definition), firstWithFields: new Map() };
  assertPathsExist(kind, page);
  const baseRoot = options.base && rootOf(options.base.definition);
  const sections = Object.entries(page.root.properties ?? {}).flatMap(([name, schema]) => {
    const base = options.base && { schema: baseRoot?.properties?.[name], place: options.base.link };
    return renderSection({ path: [name], text: '', ...readSubfields(schema, base, [name], page) });
  });
  const internal = (options.internal?.status ?? []).map(code);
  const body = sections.join('\n\n');
  return [
    `# ${kind}`,
    `${escapeText(description)}${scope === 'Cluster' ? ' It is cluster-scoped.' : ''}`,
    `\`\`\`yaml\n${manifest.trim()}\n\`\`\``,
    `\`kubectl explain ${singular}\` shows every field, with its type.`,
    ...SHORTHANDS.filter(({ name }) => body.includes(name)).map(({ definition: text }) => text),
    body,
    ...(internal.length === 0 ? [] : [`Holdfast keeps its own records in ${joinWords(internal, 'and')}.`]),
  ].join('\n\n');
}

const rootOf = ({ spec, status }: KindDefinition): StructuralSchema => ({
  properties: { spec: toStructural(spec), ...(status && { status: toStructural(status) }) },
});

const schemaAt = (root: StructuralSchema, path: string): StructuralSchema | undefined =>
  path.split('.').reduce<StructuralSchema | undefined>((at, name) => at && elementOf(at).properties?.[name], root);

/** A renamed field would otherwise leave a stale option behind. */
function assertPathsExist(
  kind: string,
  { root, internal = {}, described = {}, documentedIn = {}, similarTo = {} }: Page,
): void {
  const paths = [
    ...[internal, described].flatMap((byParent) =>
      Object.entries(byParent).flatMap(([parent, names]) => names.map((name) => `${parent}.${name}`)),
    ),
    ...Object.keys(documentedIn),
    ...Object.entries(similarTo).flat(),
  ];
  const unknown = paths.filter((path) => schemaAt(root, path) === undefined);
  if (unknown.length > 0) throw new Error(`${kind} has no field ${unknown.join(', ')}`);
}

const withoutSubfields = ({ properties: _, items, ...schema }: StructuralSchema): StructuralSchema =>
  items === undefined ? schema : { ...schema, items: withoutSubfields(items) };

/** The subfields, without those that only Holdfast reads. */
const listSubfields = (schema: StructuralSchema, path: string[], page: Page): [string, StructuralSchema][] =>
  Object.entries(elementOf(schema).properties ?? {}).filter(
    ([name]) => !page.internal?.[path.join('.')]?.includes(name),
  );

function readSubfields(
  schema: StructuralSchema,
  base: Base | undefined,
  parents: string[],
  page: Page,
): Pick<Field, 'shared' | 'children'> {
  const { required = [] } = elementOf(schema);
  const { properties: baseFields = {}, required: baseRequired = [] } = elementOf(base?.schema ?? {});
  const isRequired = (name: string): boolean => parents[0] === 'spec' && required.includes(name);
  const isShared = ([name, field]: [string, StructuralSchema]): boolean =>
    isDeepStrictEqual(field, baseFields[name]) && required.includes(name) === baseRequired.includes(name);
  const subfields = listSubfields(schema, parents, page);
  const children = subfields
    .filter((subfield) => !isShared(subfield))
    .map(([name, field]) => {
      const path = [...parents, name];
      const shown = KUBERNETES_TYPES.includes(path.join('.')) ? withoutSubfields(field) : field;
      const text = parents[0] === 'spec' ? describeSpec(shown, isRequired(name)) : describeStatus(shown);
      return readField({ path, text, children: [] }, shown, base && { ...base, schema: baseFields[name] }, page);
    });
  const names = subfields.filter(isShared).map(([name]) => `**${code(name)}**${isRequired(name) ? ' (required)' : ''}`);
  if (base === undefined || names.length === 0) return { children };
  return { shared: `${names.join(', ')}: The same as in ${base.place}.`, children };
}

/** Adds the subfields to a field, or says where they are. */
function readField(field: Field, schema: StructuralSchema, base: Base | undefined, page: Page): Field {
  const path = field.path.join('.');
  if (findShorthand(schema) !== undefined) return field;
  if (field.path[0] === 'status') return readStatusField(field, schema, page);
  const elsewhere = findEarlierListing(schema, path, page);
  if (elsewhere !== undefined) return { ...field, text: `${field.text} For its fields, see ${elsewhere}.` };
  const similar = page.similarTo?.[path];
  const like = similar === undefined ? base : { schema: schemaAt(page.root, similar), place: code(similar) };
  return { ...field, ...readSubfields(schema, like, field.path, page) };
}

/** Names the subfields, and describes only the chosen ones. */
function readStatusField(field: Field, schema: StructuralSchema, page: Page): Field {
  const described = page.described?.[field.path.join('.')] ?? [];
  const subfields = listSubfields(schema, field.path, page);
  const children = subfields
    .filter(([name]) => described.includes(name))
    .map(([name, child]) =>
      readStatusField({ path: [...field.path, name], text: describeStatus(child), children: [] }, child, page),
    );
  if (subfields.length === 0) return field;
  return { ...field, children, text: `${field.text} Fields: ${subfields.map(([name]) => code(name)).join(', ')}.` };
}

/** If there is none, records this field as the place that lists its subfields. */
function findEarlierListing(schema: StructuralSchema, path: string, page: Page): string | undefined {
  if (page.documentedIn?.[path] !== undefined) return page.documentedIn[path];
  const { properties = {}, required } = elementOf(schema);
  if (Object.keys(properties).length < 2) return undefined;
  const key = JSON.stringify([properties, required]);
  const first = page.firstWithFields.get(key);
  if (first === undefined) page.firstWithFields.set(key, path);
  return first && code(first);
}

const countSubfields = ({ children }: Field): number =>
  children.reduce((sum, child) => sum + 1 + countSubfields(child), 0);

const label = ({ path }: Field): string => `**\`${path.at(-1)}\`**`;

/** The list links to the large subfields, whose sections follow it. */
function renderSection(field: Field): string[] {
  const isTop = field.path.length === 1;
  const isSplit = isTop || countSubfields(field) > LONG_SECTION_FIELDS;
  const large = field.children.filter((child) => isSplit && countSubfields(child) >= MIN_SECTION_FIELDS);
  const links = large.map((child) => `[${label(child)}](#${child.path.join('').toLowerCase()})`);
  const list = [
    ...renderList({ ...field, children: field.children.filter((child) => !large.includes(child)) }),
    ...(links.length === 0 ? [] : [`- See below: ${links.join(', ')}`]),
  ];
  return [
    `${isTop ? '##' : '###'} ${field.path.join('.')}`,
    ...(isTop ? [] : [`${label(field)}${field.text}`]),
    list.join('\n'),
    ...large.flatMap(renderSection),
  ];
}

const renderList = ({ shared, children }: Field): string[] => [
  ...(shared === undefined ? [] : [`- ${shared}`]),
  ...children.flatMap((child) => [`- ${label(child)}${child.text}`, ...renderList(child).map((line) => `  ${line}`)]),
];
