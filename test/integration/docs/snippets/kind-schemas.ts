/** The schemas of Holdfast's kinds, with complete pod templates, and of the kinds of Kubernetes that the guides use. */
import * as client from '@kubernetes/client-node';
import { KIND_DEFINITIONS } from '../../../../crds/definition.ts';
import { type StructuralSchema, toStructural } from '../../../../crds/structural.ts';

const MODELS = client as unknown as Record<string, { attributeTypeMap?: { baseName: string; type: string }[] }>;

const KUBERNETES_KINDS = [
  'V1Deployment',
  'V1StatefulSet',
  'V1Service',
  'V1Secret',
  'V1PersistentVolumeClaim',
  'V1Role',
  'V2HorizontalPodAutoscaler',
];

/** The CRDs accept any field in these. */
const MODEL_BY_FIELD: Readonly<Record<string, string>> = {
  template: 'V1PodTemplateSpec',
  volumeClaimTemplates: 'Array<V1PersistentVolumeClaim>',
  job: 'V1JobTemplateSpec',
};

/** A string of a model can be a quantity, which may be written as a number. */
function fromModel(type: string): StructuralSchema {
  const item = /^Array<(.+)>$/.exec(type)?.[1];
  if (item !== undefined) return { type: 'array', items: fromModel(item) };
  if (type === 'boolean' || type === 'number') return { type };
  const fields = MODELS[type]?.attributeTypeMap?.map(({ baseName, type }) => [baseName, fromModel(type)]);
  return fields === undefined ? {} : { type: 'object', properties: Object.fromEntries(fields) };
}

function withModels({ items, properties, ...schema }: StructuralSchema): StructuralSchema {
  const fields = Object.entries(properties ?? {}).map(([name, field]) => {
    const model = MODEL_BY_FIELD[name];
    return [name, model === undefined ? withModels(field) : fromModel(model)];
  });
  return {
    ...schema,
    ...(items && { items: withModels(items) }),
    ...(properties && { properties: Object.fromEntries(fields) }),
  };
}

export const KIND_SCHEMAS: ReadonlyMap<string, StructuralSchema> = new Map([
  ...KIND_DEFINITIONS.map(({ kind, spec, status }): [string, StructuralSchema] => {
    const properties = {
      apiVersion: {},
      kind: { enum: [kind] },
      metadata: fromModel('V1ObjectMeta'),
      spec: withModels(toStructural(spec)),
      ...(status && { status: toStructural(status) }),
    };
    return [kind, { type: 'object', properties }];
  }),
  ...KUBERNETES_KINDS.map((model): [string, StructuralSchema] => [model.replace(/^V\d/, ''), fromModel(model)]),
]);
