/**
 * Builds `dist/`, which holds the package and the compiled tests. A step runs only if its inputs
 * have changed. Types are not checked here: that is `npm run check`.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { Command } from 'commander';
import { bundlePackages, bundleProgramsIfChanged, disableStaleBundles } from './bundle';
import { compileSources, removeUnknownOutput } from './compile';
import { generateIfChanged } from './generate';
import { bundlePageIfChanged } from './page';
import { markShippedFiles } from './shipped';
import { listSources } from './sources';
import { importedFiles, runIfChanged, stampFiles, stampWhenDone } from './steps';
import { runTsc } from './tsc';

const { declarations, bundles } = new Command('npm run build --')
  .description('Rebuild what has changed into dist/.')
  .option('--no-declarations', 'skip the .d.ts files, which only the packed package needs')
  .option('--no-bundles', 'build only the modules, which is enough for most tests')
  .parse()
  .opts<{ declarations: boolean; bundles: boolean }>();
process.chdir(join(__dirname, '..', '..'));

function runNode(...args: readonly string[]): void {
  execFileSync(process.execPath, args, { stdio: 'inherit' });
}

function buildPackage(productSources: readonly string[], apiInputs: readonly string[]): void {
  // Only the code that decides the stored bytes. A test compares the image with a real bootstrap.
  const imageSource =
    /bootstrap|role-aggregation|generate-image|^apiserver\/(apply|auth|features|registry|schema)/;
  const imageInputs = [...apiInputs, ...productSources.filter((path) => imageSource.test(path))];
  runIfChanged('image', imageInputs, () => runNode('dist/tools/generate-image/main.js'));

  bundleProgramsIfChanged(productSources);
  bundlePageIfChanged();
  if (declarations) {
    runIfChanged('declarations', [...productSources, 'tsconfig.build.json'], () =>
      runTsc('tsconfig.build.json'),
    );
  }
  const shippedInputs = ['package.json', ...stampFiles(['api', 'image', 'bundle', 'declarations'])];
  runIfChanged('shipped', shippedInputs, markShippedFiles);
}

removeUnknownOutput();
generateIfChanged();
stampWhenDone(bundles ? ['modules', 'complete'] : ['modules'], () => {
  const sources = listSources();
  const productSources = sources.filter((path) => !path.endsWith('.test.ts'));
  compileSources(sources);
  bundlePackages();

  const apiGenerator = 'dist/tools/generate-api/main.js';
  const apiTables = ['types', 'resources'].map(
    (name) => `tools/generate-api/kubernetes-${name}.txt`,
  );
  const apiInputs = [...importedFiles(apiGenerator), ...apiTables];
  runIfChanged('api', apiInputs, () => runNode(apiGenerator));

  if (bundles) buildPackage(productSources, apiInputs);
  else disableStaleBundles(productSources);
});
