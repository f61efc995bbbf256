/** `npm run update:kubernetes -- DIRECTORY`: rewrites the table of facts from Go source. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { extractTypes } from './extract-types';
import { formatTypeTable, TABLE_PATH } from './type-table';

const MODULES = ['api', 'apimachinery', 'apiextensions-apiserver', 'kube-aggregator'];

const [root = '.'] = new Command('npm run update:kubernetes --')
  .description("Rewrite the table of Kubernetes' types from their Go source.")
  .argument('[directory]', 'staging/src of a Kubernetes checkout (default: .)')
  .parse().args;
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
