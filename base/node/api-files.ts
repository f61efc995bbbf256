/**
 * Reads the generated tables of built-in Kubernetes types (K92). The API server has no disk access,
 * so this is injected. The tables are in `dist/api`, where the sources also find them after a
 * build. The OpenAPI documents and bootstrap images there are compressed.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { nodeError } from './errors';

/** The folders with the generated files, as seen from `dist/base/node` and from a checkout. */
const candidates = [['api'], ['dist', 'api']].map((parts) => join(__dirname, '..', '..', ...parts));

/** The text of a generated file: `resources.json`, `schemas.json`, `openapi/….json`. */
export function readApiFile(name: string): string {
  for (const directory of candidates) {
    const path = join(directory, name);
    if (existsSync(`${path}.br`))
      return brotliDecompressSync(readFileSync(`${path}.br`)).toString();
    if (existsSync(path)) return readFileSync(path, 'utf8');
  }
  throw nodeError(
    'API_FILE_MISSING',
    `Generated API file ${name} is missing: run \`npm run build\``,
  );
}
