/** `npm run update:kubernetes -- DIRECTORY`: rewrites the table of facts from Go source. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { extractTypes } from './extract-types';
import { formatTypeTable, TABLE_PATH } from './type-table';

const MODULES = ['api', 'apimachinery', 'apiextensions-apiserver', 'kube-aggregator'];

const [root = '.'] = process.argv.slice(2);
const missing = MODULES.map((name) => join(root, 'k8s.io', name)).filter(
  (path) => !existsSync(path),
);
if (missing.length > 0) {
  console.error(`Not found: ${missing.join(', ')}`);
  console.error('Usage: npm run update:kubernetes -- KUBERNETES_CHECKOUT/staging/src');
  process.exitCode = 2;
} else {
  const table = extractTypes(root);
  writeFileSync(TABLE_PATH, formatTypeTable(table));
  console.log(`${TABLE_PATH}: ${table.types.size} types`);
}
