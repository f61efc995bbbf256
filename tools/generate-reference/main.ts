/** `npm run docs`: writes docs/reference/ from the exported types, the commands and the metrics. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import { generatePages, REFERENCE_FOLDER, staleFiles } from './pages';

async function main(): Promise<void> {
  process.chdir(packageRoot());
  const pages = await generatePages();
  mkdirSync(REFERENCE_FOLDER, { recursive: true });
  for (const name of staleFiles(pages, REFERENCE_FOLDER)) {
    const path = join(REFERENCE_FOLDER, name);
    const text = pages.get(name);
    if (text === undefined) rmSync(path);
    else writeFileSync(path, text);
    process.stdout.write(`${text === undefined ? 'removed' : 'wrote'} ${path}\n`);
  }
}

void main();
