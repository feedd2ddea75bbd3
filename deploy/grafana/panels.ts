/** Builds Grafana's JSON for the three types of panel that the dashboard uses, and lays them out in rows. */

export const DATASOURCE = { type: 'prometheus', uid: '$datasource' };

const GRID_COLUMNS = 24;
const HEIGHTS = { stat: 4, table: 8, timeseries: 8 };

/** Grafana's unit IDs. `none` is a plain number, and `percentunit` a fraction. */
type Unit = 'none' | 's' | 'bytes' | 'ops' | 'opm' | 'percentunit';
type Color = 'green' | 'orange' | 'red';

interface Query {
  expr: string;
  legendFormat?: string;
  format?: 'table';
  instant?: true;
}

export interface Panel {
  type: keyof typeof HEIGHTS;
  title: string;
  description: string;
  targets: (Query & { refId: string; range: boolean })[];
  datasource: typeof DATASOURCE;
  fieldConfig: { defaults: object; overrides: object[] };
  options: object;
  transformations?: { id: string; options: object }[];
}

interface Heading {
  title: string;
  description: string;
}

const base = ({ title, description }: Heading, queries: Query[]): Omit<Panel, 'type' | 'fieldConfig' | 'options'> => ({
  title,
  description,
  datasource: DATASOURCE,
  targets: queries.map((query, index) => ({ refId: String.fromCharCode(65 + index), ...query, range: !query.instant })),
});

interface Stat extends Heading {
  expr: string;
  /** The color of 0, of 1 and so on. The last one also applies to greater values. */
  colors: Color[];
  /** Shown in place of 0, of 1 and so on. */
  texts?: string[];
}

export function stat({ expr, colors, texts, ...heading }: Stat): Panel {
  // "No data" gets the first step, and must not look healthy.
  const steps = [{ color: 'text', value: null }, ...colors.map((color, value) => ({ color, value }))];
  const mappings = texts ? [{ type: 'value', options: { ...texts.map((text, index) => ({ text, index })) } }] : [];
  const thresholds = { mode: 'absolute', steps };
  return {
    type: 'stat',
    ...base(heading, [{ expr, instant: true }]),
    fieldConfig: { defaults: { unit: 'none', color: { mode: 'thresholds' }, thresholds, mappings }, overrides: [] },
    options: { colorMode: 'value', graphMode: 'none', reduceOptions: { calcs: ['lastNotNull'] } },
  };
}

interface Table extends Heading {
  expr: string;
  /** The labels, in the order of their columns. */
  columns: string[];
  /** The last column, by which the rows are sorted. Without it the values are hidden. */
  value?: { title: string; unit: Unit };
}

export function table({ expr, columns, value, ...heading }: Table): Panel {
  const organize = {
    excludeByName: { Time: true, Value: value === undefined },
    indexByName: Object.fromEntries([...columns, 'Value'].map((name, index) => [name, index])),
    renameByName: value ? { Value: value.title } : {},
  };
  // As a default, the unit would also format a name that looks like a number.
  const overrides = value
    ? [{ matcher: { id: 'byName', options: value.title }, properties: [{ id: 'unit', value: value.unit }] }]
    : [];
  return {
    type: 'table',
    ...base(heading, [{ expr, instant: true, format: 'table' }]),
    fieldConfig: { defaults: { noValue: 'None' }, overrides },
    options: { showHeader: true, sortBy: value ? [{ displayName: value.title, desc: true }] : [] },
    transformations: [{ id: 'organize', options: organize }],
  };
}

interface Graph extends Heading {
  unit: Unit;
  /** Maps each legend to its query. */
  series: Record<string, string>;
}

export function graph({ unit, series, ...heading }: Graph): Panel {
  const queries = Object.entries(series).map(([legendFormat, expr]) => ({ expr, legendFormat }));
  const defaults = {
    unit,
    min: 0,
    ...(unit === 'none' && { decimals: 0 }),
    color: { mode: 'palette-classic' },
    custom: { fillOpacity: 10 },
  };
  return {
    type: 'timeseries',
    ...base(heading, queries),
    fieldConfig: { defaults, overrides: [] },
    options: {
      legend: { showLegend: true, displayMode: 'list', placement: 'bottom', calcs: [] },
      tooltip: { mode: 'multi', sort: 'desc' },
    },
  };
}

/** Maps the title of each row to its lines. The panels of a line share its width equally. */
export function layOut(rows: Record<string, Panel[][]>): object[] {
  const placed: object[] = [];
  let y = 0;
  for (const [title, lines] of Object.entries(rows)) {
    placed.push({ type: 'row', title, collapsed: false, panels: [], gridPos: { x: 0, y, w: GRID_COLUMNS, h: 1 } });
    y += 1;
    for (const line of lines) {
      const w = GRID_COLUMNS / line.length;
      const h = Math.max(...line.map(({ type }) => HEIGHTS[type]));
      placed.push(...line.map((panel, index) => ({ ...panel, gridPos: { x: index * w, y, w, h } })));
      y += h;
    }
  }
  return placed.map((panel, index) => ({ id: index + 1, ...panel }));
}
