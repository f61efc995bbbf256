/** Runs the shell samples, each in its own project, after the set-up that it takes for granted. */
import { spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { planOf, scriptsOf, upFlagsOf, type SetUp } from './commands';
import { distinct, withoutPrefixes, type Page } from './pages';
import { archiveFor, createProject, runIn, whyNotLoadable } from './sample-project';

/** The commands that start a shared server, and those that precede each sample. */
const SET_UP: Record<SetUp, { readonly once?: string; readonly each: readonly string[] }> = {
  'starts-cluster': { each: [] },
  'starts-server': { each: [] },
  'own-cluster': { each: ['keelson up'] },
  'shared-cluster': { once: 'keelson up', each: [] },
  'shared-server': {
    once: 'keelson up --memory --workloads --manifests config/crd --manifests objects.yaml',
    each: [
      "echo '{}' | kubectl create --raw /keelson/v1/reset -f -",
      'kubectl get configmaps --as operator --as-group system:masters',
    ],
  },
};

const hasEtcdTools = ['etcdctl', 'jq'].every((name) => !spawnSync(name, ['--help']).error);

/**
 * Adds a test to `root` for each script whose set-up is of this kind. A script does not run if
 * another begins with the same commands. A shared server runs until `root` ends.
 */
export function testScripts(root: Test, pages: readonly Page[], kind: 'cluster' | 'server'): void {
  const scripts = distinct(pages, (page) => page.transcripts.flatMap(scriptsOf));
  const all = scripts.map(([where, script]) => ({ where, script, ...planOf(script) }));
  for (const [setUp, { once, each }] of Object.entries(SET_UP)) {
    if (!setUp.endsWith(kind)) continue;
    const samples = all.filter((sample) => sample.setUp === setUp);
    const host = once === undefined ? undefined : { start: once, project: createProject(root) };
    let started: Promise<void> | undefined;
    for (const { where, script, commands } of withoutPrefixes(samples, (it) => it.commands)) {
      void root.test(
        `${where}: ${script.split('\n')[0]}`,
        { skip: whySkipped(script) },
        async (t) => {
          const project = createProject(t, archiveFor(script));
          if (host !== undefined) {
            await (started ??= runCommands(t, host.project, [host.start], ''));
            symlinkSync(join(host.project, '.keelson'), join(project, '.keelson'));
          }
          await runCommands(t, project, [...each, ...commands], upFlagsOf(commands));
        },
      );
    }
  }
}

function whySkipped(script: string): string | false {
  const lacksTools = script.includes('etcdctl') && !hasEtcdTools;
  return lacksTools ? 'needs etcdctl and jq' : whyNotLoadable(script);
}

async function runCommands(
  t: Test,
  project: string,
  commands: readonly string[],
  upFlags: string,
): Promise<void> {
  const lines = commands.flatMap((command) => [command, 'succeeded']);
  const script = ['. ./prelude.sh', `up_flags='${upFlags}'`, ...lines].join('\n');
  // With a socket as its input, bash reads ~/.bashrc, which may put programs before the stubs.
  await runIn(t, project, 'bash', '--norc', '-c', script);
}
