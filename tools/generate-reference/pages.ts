/** All pages of docs/reference/, and whether a folder holds them. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildProgram } from '../../cli/program';
import { DATA_DIR_VARIABLE } from '../../setup/settings/cluster-settings';
import { actionsPage } from './actions';
import { apiPages } from './api';
import { commandsPage } from './commands';
import { declaredMetrics, metricsPage } from './metrics';

/** From the package's root. */
export const REFERENCE_FOLDER = 'docs/reference';

/** `npm run bench -- page` writes this one. */
const MEASURED_PAGE = 'benchmarks.md';

/** The text of each page, by its file name. */
export type Pages = ReadonlyMap<string, string>;

/** The working directory must be the package's root, with built declarations. */
export async function generatePages(): Promise<Pages> {
  // It would replace the default of --data-dir.
  Reflect.deleteProperty(process.env, DATA_DIR_VARIABLE);
  const program = buildProgram();
  const pages = {
    'commands.md': commandsPage(program),
    'actions.md': actionsPage(program),
    'metrics.md': metricsPage(await declaredMetrics()),
  };
  return new Map(Object.entries({ ...pages, ...(await apiPages()) }));
}

/** The files that `folder` lacks, that have another text there, or that are no page. */
export function staleFiles(pages: Pages, folder: string): string[] {
  const present = existsSync(folder)
    ? readdirSync(folder).filter((name) => name !== MEASURED_PAGE)
    : [];
  const isCurrent = (name: string): boolean =>
    present.includes(name) && readFileSync(join(folder, name), 'utf8') === pages.get(name);
  return [...new Set([...pages.keys(), ...present])].filter((name) => !isCurrent(name));
}
