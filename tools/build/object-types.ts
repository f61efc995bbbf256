/** The build step that generates the TypeScript types of API objects. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { KUBERNETES_VERSIONS } from '../../apiserver/features';
import { fieldNames } from '../generate-api/field-names';
import { objectTypes } from '../generate-api/object-types';
import { readTypeTable } from '../generate-api/type-table';

/** Writes the types into the source tree, where type checks and lint find them. */
export function generateObjectTypes(): void {
  writeIfChanged(
    'apiserver/controllers/framework/generated/objects.d.ts',
    objectTypes(readTypeTable()),
  );
  const tables = KUBERNETES_VERSIONS.map((version) => readTypeTable(version));
  writeIfChanged('apiserver/machinery/generated/fields.d.ts', fieldNames(tables));
}

function writeIfChanged(path: string, text: string): void {
  if (existsSync(path) && readFileSync(path, 'utf8') === text) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}
