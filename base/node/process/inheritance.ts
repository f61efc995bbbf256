/**
 * Decides what keelson's threads and processes inherit from the flags and variables of Node.js.
 * Lint forbids the class `Worker` elsewhere.
 *
 *   thread, helper process   No flag, preload or coverage. An agent or a loader is meant for the
 *                            user's code, and can exhaust a small heap or delay a short job.
 *                            The process of a store's member takes the limit of the heap.
 *   server process           All of them, because it does the work of the command that started it.
 *                            Only the debugger's fixed port stays behind, which that command holds.
 */
import { createRequire } from 'node:module';
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { explainDenial } from '../disk/denial';

/** A debugger on port 0 gets a free port in each process. */
const FIXED_DEBUGGER = /^--inspect([-_](brk|wait))?($|=(?!(.*:)?0$))/;
const ANY_DEBUGGER_PORT = /^--(inspect|debug)[-_]port=(.*:)?0$/;
const HEAP_LIMIT = /^--max[-_]old[-_]space[-_]size([-_]percentage)?=/;
/** One word of `NODE_OPTIONS`, where double quotes protect spaces. */
const WORD = /(?:[^ "]|"(?:[^"\\]|\\.)*")+/g;

/** Starts a thread. V8's flags, such as `--max-old-space-size`, hold for the whole process. */
export function startThread(
  script: string,
  options: Omit<WorkerOptions, 'env' | 'execArgv'>,
): Worker {
  // Code that is given as text loads no package, and its heap may be too small for Yarn's runtime.
  const env = helperEnvironment(options.eval === true ? '' : resolverOptions());
  try {
    return new Worker(script, { ...options, execArgv: [], env });
  } catch (error) {
    throw explainDenial(error);
  }
}

/** The variables of a Node.js process that runs only keelson's code, for a job of its own. */
export function helperEnvironment(nodeOptions = resolverOptions()): NodeJS.ProcessEnv {
  // Node.js would pass on its own NODE_V8_COVERAGE if the variable were left out.
  return { ...process.env, NODE_OPTIONS: nodeOptions, NODE_V8_COVERAGE: '' };
}

/** The flags that limit this process's heap, for a helper process. The last one counts. */
export function heapFlags({
  execArgv,
  env,
}: Pick<NodeJS.Process, 'execArgv' | 'env'> = process): string[] {
  const words = env['NODE_OPTIONS']?.match(WORD) ?? [];
  return [...words, ...execArgv].filter((flag) => HEAP_LIMIT.test(flag));
}

/** The arguments with which Node.js runs this command again, as a server process. */
export function serverArguments({
  execArgv,
  argv,
}: Pick<NodeJS.Process, 'execArgv' | 'argv'> = process): string[] {
  return [...withoutDebugger(execArgv), argv[1] as string];
}

/** The variables of a server process. */
export function serverVariables(env: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
  const words = env['NODE_OPTIONS']?.match(WORD) ?? [];
  const kept = withoutDebugger(words);
  return kept.length === words.length ? env : { ...env, NODE_OPTIONS: kept.join(' ') };
}

function withoutDebugger(flags: readonly string[]): readonly string[] {
  if (flags.some((flag) => ANY_DEBUGGER_PORT.test(flag))) return flags;
  return flags.filter((flag) => !FIXED_DEBUGGER.test(flag));
}

/** Under Yarn Plug'n'Play, only Yarn's own runtime can find keelson's dependencies. */
function resolverOptions(): string {
  if (process.versions['pnp'] === undefined) return '';
  return `--require ${JSON.stringify(createRequire(__filename).resolve('pnpapi'))}`;
}
