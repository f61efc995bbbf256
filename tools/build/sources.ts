/** The files that the build reads. Paths are relative to the project root. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** Installed packages and the output of test runs. */
const IGNORED_FOLDERS: readonly string[] = ['node_modules', 'failures'];

/** Every file in the folders that `tsconfig.json` includes, sorted. */
export function listSources(): readonly string[] {
  const config = JSON.parse(readFileSync('tsconfig.json', 'utf8')) as { include: string[] };
  return config.include.filter(existsSync).flatMap(filesBelow).sort();
}

/** Every source file in a folder and its subfolders. */
export function filesBelow(folder: string): readonly string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.') && !IGNORED_FOLDERS.includes(name))
    .flatMap((entry) => {
      const path = `${folder}/${entry.name}`;
      return entry.isDirectory() ? filesBelow(path) : [path];
    });
}
