/** The build step that generates the TypeScript types of API objects. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { objectTypes } from '../generate-api/object-types';
import { readTypeTable } from '../generate-api/type-table';

const OUTPUT = 'apiserver/controllers/framework/generated/objects.d.ts';

/** Writes the types into the source tree, where type checks and lint find them. */
export function generateObjectTypes(): void {
  const text = objectTypes(readTypeTable());
  if (existsSync(OUTPUT) && readFileSync(OUTPUT, 'utf8') === text) return;
  mkdirSync(dirname(OUTPUT), { recursive: true });
  writeFileSync(OUTPUT, text);
}
