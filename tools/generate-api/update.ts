/** `npm run update:kubernetes -- VERSION DIRECTORY`: reads one release's types from Go source. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Argument, Command } from 'commander';
import { KUBERNETES_VERSIONS } from '../../apiserver/features';
import { extractTypes } from './extract-types';
import { formatTypeTable, readTypeTable, TABLE_PATH } from './type-table';

const MODULES = ['api', 'apimachinery', 'apiextensions-apiserver', 'kube-aggregator'];

const command = new Command('npm run update:kubernetes --')
  .description("Add a release to the table of Kubernetes' types, or replace it, from its source.")
  .addArgument(new Argument('<version>', 'one of KUBERNETES_VERSIONS').choices(KUBERNETES_VERSIONS))
  .argument('<directory>', 'staging/src of a Kubernetes checkout')
  .showHelpAfterError()
  .parse();
const [version, root = ''] = command.args;
const missing = MODULES.map((name) => join(root, 'k8s.io', name)).filter(
  (path) => !existsSync(path),
);
if (missing.length > 0) command.error(`Not found: ${missing.join(', ')}`, { exitCode: 2 });
const table = extractTypes(root);
writeFileSync(
  TABLE_PATH,
  formatTypeTable((each) => (each === version ? table : readTypeTable(each))),
);
console.log(`${TABLE_PATH}: ${table.types.size} types in ${version}`);
