/** Bundles the inspection page, with its libraries and their licences, into `dist/ui`. */
import { copyFileSync, writeFileSync } from 'node:fs';
import { buildSync } from 'esbuild';
import { licenseText } from './bundle';
import { filesBelow } from './sources';
import { runIfChanged } from './steps';

/** Does nothing if the page's sources are unchanged. */
export function bundlePageIfChanged(): void {
  runIfChanged(
    'page',
    [...filesBelow('ui/model'), ...filesBelow('ui/page'), 'tools/build/page.ts'],
    bundlePage,
  );
}

function bundlePage(): void {
  const { metafile } = buildSync({
    entryPoints: [
      { in: 'ui/page/main.tsx', out: 'app' },
      { in: 'ui/page/styles/app.css', out: 'app' },
    ],
    outdir: 'dist/ui',
    bundle: true,
    minify: true,
    target: ['chrome114', 'firefox125', 'safari17'],
    legalComments: 'none',
    logLevel: 'warning',
    metafile: true,
  });
  copyFileSync('ui/page/index.html', 'dist/ui/index.html');
  writeFileSync('dist/ui/licenses.txt', licenseText(Object.keys(metafile.inputs)));
}
