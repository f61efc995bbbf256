/** Generates the names of all fields, against which the compiler checks paths into untyped JSON. */
import { OTHER_FIELDS } from './other-fields';
import type { TypeTable } from './type-table';

/** Go types whose JSON form may be an object that the table does not describe. */
const FREE_FORM = /^map\[|\.(FieldsV1|RawExtension|JSON|JSONSchemaPropsOr\w+)$/;

/** The text of a declaration file. It takes each version's table, since fields get removed. */
export function fieldNames(tables: readonly TypeTable[]): string {
  const below = new Map<string, Set<string>>();
  const add = (name: string, keys: readonly string[]): void => {
    below.set(name, new Set([...(below.get(name) ?? []), ...keys]));
  };
  for (const table of tables) {
    for (const { name, type } of [...table.types.values()].flatMap(({ fields }) => fields)) {
      if (name !== '') add(name, namesIn(table, type));
    }
  }
  for (const path of Object.values(OTHER_FIELDS).flat()) {
    let keys: readonly string[] = [];
    for (const name of path.split('.').reverse()) {
      if (name !== '*') add(name, keys);
      keys = [name === '*' ? 'string' : `'${name}'`];
    }
  }
  return [
    '// Generated from tools/generate-api/kubernetes-types.txt by `npm run build`.',
    'export interface FieldsBelow {',
    ...[...below].map(([name, names]) => `  '${name}': ${[...names].join(' | ') || 'never'};`),
    '}',
    '',
  ].join('\n');
}

/** The keys of a Go type, as TypeScript types. A list has none: a path does not enter it. */
function namesIn(table: TypeTable, type: string): readonly string[] {
  if (type.startsWith('[]')) return [];
  if (FREE_FORM.test(type)) return ['string'];
  const found = table.types.get(type.replace('*', ''));
  if (found === undefined) return [];
  if (found.underlying !== 'struct') return namesIn(table, found.underlying);
  return found.fields.flatMap((field) =>
    field.name === '' ? namesIn(table, field.type) : [`'${field.name}'`],
  );
}
