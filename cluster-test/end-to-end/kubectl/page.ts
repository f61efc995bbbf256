/**
 * Generates the kubectl section of docs/kubernetes/compatibility.md from the test cases. Run as a
 * script, this file updates the page (`npm run docs:kubectl`).
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { packageRoot } from '../../../base/node/package-info';
import type { KubectlGroup } from './kubectl-case';
import { reading } from './reading-cases';
import { writing } from './writing-cases';

const path = join(packageRoot(), 'docs/kubernetes/compatibility.md');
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
  const cases = kubectlGroups.flatMap((group) => group.cases);
  const works = cases
    .filter(({ differs }) => differs === undefined)
    .map(({ command }) => `\`${command.replace(/ .*/, '')}\``);
  const differing = cases.flatMap(({ command, differs }) =>
    differs === undefined ? [] : [`| \`${command}\` | ${differs} |\n`],
  );
  return [
    `\nThese work as in Kubernetes: ${[...new Set(works)].sort().join(', ')}.\n`,
    '\n| fails | reason |\n|---|---|\n',
    ...differing,
    '\n',
  ].join('');
}

if (require.main === module) {
  new Command('npm run docs:kubectl --')
    .description('Regenerate the kubectl section of docs/kubernetes/compatibility.md.')
    .action(() => writeFileSync(path, compatibilityPage().generated))
    .parse();
}
