/** The ConfigMaps in the description of a rollout's start. Their values must stay out of the history. */
import type { ConfigMap } from '../../crds/kubernetes.ts';
import { describeEditors, findEditors } from '../audit/editors.ts';
import { quote } from '../audit/text.ts';
import { type ConfigChange, describeConfigChange } from '../config-maps/changes.ts';
import { managedFieldsOf } from '../util/managed-fields.ts';

const MAX_CONFIG_MAPS = 5;
const MAX_KEYS = 5;
const MAX_NAME_LENGTH = 64;

export interface ConfigEdit extends ConfigChange {
  /** Both are absent if the ConfigMap has another content than the revision, as after a rollback. */
  editors?: string[];
  editedAtMs?: number;
}

/** `source` is the user's ConfigMap with its `managedFields`, and has the new content. */
export function withEditors(change: ConfigChange, source: ConfigMap): ConfigEdit {
  const keys = change.keys ? [...change.keys.changed, ...change.keys.added].map((key) => [key]) : [[]];
  const editors = findEditors(
    source,
    ['data', 'binaryData'].flatMap((field) => keys.map((key) => [field, ...key])),
  );
  const times = managedFieldsOf(source).map(
    ({ manager, time = '' }) => (manager === editors[0] && Date.parse(time)) || 0,
  );
  return { ...change, editors, editedAtMs: Math.max(0, ...times) };
}

export function describeConfigEdits(edits: ConfigEdit[]): string[] {
  const lines = edits.slice(0, MAX_CONFIG_MAPS).map((edit) => {
    const text = describeConfigChange(edit, (name) => quote(name, MAX_NAME_LENGTH), MAX_KEYS);
    return edit.editors ? `${text}; written by ${describeEditors(edit.editors)}` : text;
  });
  return edits.length > lines.length ? [...lines, `${edits.length - lines.length} more ConfigMaps changed`] : lines;
}
