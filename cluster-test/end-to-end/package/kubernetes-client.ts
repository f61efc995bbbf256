/** The operators of the examples start dozens of times, and one file loads faster than hundreds. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';

const NAME = '@kubernetes/client-node';

/** Bundles the client that is installed in `source`, and makes that the client of `project`. */
export async function bundleKubernetesClient(source: string, project: string): Promise<void> {
  const folder = join(project, 'node_modules', NAME);
  await build({
    absWorkingDir: source,
    entryPoints: [NAME],
    outfile: join(folder, 'index.js'),
    platform: 'node',
    bundle: true,
    minifyWhitespace: true,
    format: 'esm',
    banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
  });
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ type: 'module', main: 'index.js' }));
}
