/** The built-in types of this build, for tests. */
import { readApiFile } from '../../../base/node';
import { loadBuiltinTypes, type BuiltinTypes } from '../builtin-types';

function read(name: string): unknown {
  return JSON.parse(readApiFile(name));
}

/** Loaded from `dist/api`. */
export const builtTypes: BuiltinTypes = loadBuiltinTypes({
  resources: read('resources.json'),
  schemas: () => read('schemas.json'),
  messages: () => read('proto.json'),
});
