/**
 * Generates the kubectl section of docs/compatibility.md from the test cases. Run as a script, this
 * file updates the page (`npm run docs:kubectl`).
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { packageRoot } from '../../base/node/package-info';
import type { KubectlCase, KubectlGroup } from './kubectl-case';
import { reading } from './reading-cases';
import { writing } from './writing-cases';

const path = join(packageRoot(), 'docs', 'compatibility.md');
const begin = '<!-- npm run docs:kubectl writes what follows -->\n';
const end = '<!-- up to here -->\n';

/** All commands that are tested. */
export const kubectlGroups: readonly KubectlGroup[] = [...reading, ...writing];

/** The committed page, and the page as generated now. */
export function compatibilityPage(): { readonly committed: string; readonly generated: string } {
  const committed = readFileSync(path, 'utf8');
  const [before = '', rest = ''] = committed.split(begin);
  const [, after = ''] = rest.split(end);
  return { committed, generated: before + begin + section() + end + after };
}

function section(): string {
  const works = kubectlGroups.map(({ name, cases }) => {
    const commands = cases.filter((each) => each.differs === undefined).map(shown);
    return commands.length === 0 ? '' : `| ${name} | ${[...new Set(commands)].join(', ')} |\n`;
  });
  const differs = kubectlGroups
    .flatMap(({ cases }) => cases)
    .filter((each) => each.differs !== undefined)
    .map((each) => `| ${shown(each)} | \`${each.refused ?? ''}\` | ${each.differs ?? ''} |\n`);
  return [
    '\n| as in Kubernetes | commands |\n|---|---|\n',
    ...works,
    '\n| differs | error | reason |\n|---|---|---|\n',
    ...differs,
    '\n',
  ].join('');
}

function shown({ command, since }: KubectlCase): string {
  const code = `\`${command.replaceAll('|', '\\|')}\``;
  return since === undefined ? code : `${code} (since 1.${String(since)})`;
}

if (require.main === module) {
  new Command('npm run docs:kubectl --')
    .description('Regenerate the kubectl tables of docs/compatibility.md.')
    .action(() => writeFileSync(path, compatibilityPage().generated))
    .parse();
}
