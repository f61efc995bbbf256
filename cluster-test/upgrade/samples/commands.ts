/** Finds the shell commands in a code block, and decides which of them a test can run. */

/** A block with any other program is not run. */
const PROGRAMS = /^(\w+=\$\()?(keelson|kubectl|etcdctl|helm|export|echo|cd|cp)\b/;
/** Nor is one that leaves the test's folder and ports, or that waits for its reader. */
const NOT_LOCAL =
  /:\/\/|:\d{2,5}\b|[\s='"]\/(?!keelson\/|registry)|^keelson (ui|explore|serve)\b|&$/;
/** Nor one that would contact a registry. */
const PULLS = / --pull\b|KEELSON_PULL/;
/** The reader fills these in. */
const PLACEHOLDER = /\b(NAME|HOST:PORT)\b|(?<=--address)$/;
/** Commands that need no replicas, and whose effects a reset undoes. */
const NEEDS_API_ONLY = /^(kubectl|echo|keelson (fault|history|pod-rule|node|clock|findings)) /;
/** Commands that leave a running cluster as it is. */
const KEEPS_CLUSTER =
  /^(cd|export|keelson (status|snapshot)|etcdctl (--endpoints ".*" )?(get|snapshot save))\b/;
/** Commands that name, list, count, compare or copy the members. */
const NEEDS_ALL_REPLICAS = /member|replica|leader|status|snapshot|verify|storage|^cp /;

/**
 * What a sample runs on. A server is in memory, and a cluster has replicas. The sample starts it,
 * or finds it running. Samples share a server that is reset, and a cluster that they only read.
 */
export type SetUp =
  'starts-cluster' | 'starts-server' | 'own-cluster' | 'shared-cluster' | 'shared-server';

/** A sample's set-up, and the commands that follow it. */
export interface Plan {
  readonly setUp: SetUp;
  readonly commands: readonly string[];
}

/** The commands of a block, with their here-documents, but without prompts, comments or output. */
export function commandsOf(block: string): string[] {
  const lines = block.replace(/\s*\\\n\s*/g, ' ').match(/^.*<<'EOF'\n[^]*?^EOF$|^.+$/gm) ?? [];
  const prompt = /^[\w.]*\$ /;
  const typed = lines.some((line) => prompt.test(line))
    ? lines.filter((line) => prompt.test(line))
    : lines;
  return typed.map((line) =>
    line
      .replace(prompt, '')
      .replace(/^npx /, '')
      .replace(/ +# .*/, ''),
  );
}

/** The arguments of each call of `keelson` in a command. */
export function keelsonArguments(command: string): string[][] {
  const filledIn = command
    .replace(PLACEHOLDER, ' a:1')
    .replace(/(?<=--(revision|data-dir) )\$\w+/, '1');
  const calls = filledIn.matchAll(/(?<=^|\$\(|&& )keelson ([^()&|]*)/g);
  return [...calls].map(([, line = '']) =>
    (line.match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? []).map((word) => word.replace(/['"]/g, '')),
  );
}

/** The scripts of a block: none, one, or one per line if it lists ways to start a cluster. */
export function scriptsOf(block: string): string[] {
  const commands = commandsOf(block);
  const isRunnable = commands.every((each) => PROGRAMS.test(each) && !NOT_LOCAL.test(each));
  // Prompts that name a host belong to a procedure on several machines.
  if (!isRunnable || PULLS.test(block) || /^[\w.]+\$ /m.test(block)) return [];
  const complete = commands.filter((each) => !PLACEHOLDER.test(each));
  if (complete.filter((each) => each.startsWith('keelson up')).length > 1) return complete;
  if (complete.every((each) => each.startsWith('keelson run '))) return complete;
  return [complete.join('\n')];
}

/** Decides what a script runs on. */
export function planOf(script: string): Plan {
  const commands = commandsOf(script);
  const [first = ''] = commands;
  if (/^keelson (run|up .*--memory)\b|keelson envtest/.test(first)) {
    return { setUp: 'starts-server', commands };
  }
  // The shared cluster is started by this very command.
  const afterStart = /^keelson up( --detach)?$/.test(first) ? commands.slice(1) : commands;
  const isOfRestored = (command: string): boolean =>
    script.includes('snapshot restore') && /^keelson up --data-dir \w+$/.test(command);
  if (afterStart.every((each) => KEEPS_CLUSTER.test(each) || isOfRestored(each))) {
    return { setUp: 'shared-cluster', commands: afterStart };
  }
  if (first.startsWith('keelson up')) return { setUp: 'starts-cluster', commands };
  if (commands.every((each) => NEEDS_API_ONLY.test(each))) {
    return { setUp: 'shared-server', commands };
  }
  const stop = /^(keelson verify|cp) /.test(first) ? ['keelson down'] : [];
  return { setUp: 'own-cluster', commands: [...stop, ...commands] };
}

/** Flags for each `keelson up` of a sample, which leave out the processes that it does not use. */
export function upFlagsOf(commands: readonly string[]): string {
  if (commands.some((each) => NEEDS_ALL_REPLICAS.test(each) || each.includes('--memory')))
    return '';
  const needsStoreOnly = commands.every((each) =>
    /^(etcdctl|keelson kv) (?!.*registry)/.test(each),
  );
  return needsStoreOnly ? '--replicas 1 --apiservers 0' : '--replicas 1';
}
