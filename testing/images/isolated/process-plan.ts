/** Turns a container's recipe into the options and descriptors of bubblewrap. */
import { closeSync, openSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { retryAsRoot } from '../../command/user-namespace';
import type { Container, PodSetting } from '../level';
import { isWithin, O_PATH } from '../paths';
import type { Mount } from '../volumes';
import { FIRST_DESCRIPTOR, PROCESS_WORDS, type ProcessPlan } from './container-process';
import type { Bubblewrap } from './pod-namespaces';
import type { Recipe } from './recipe';
import { rootCallFilter } from './root-calls';
import { ENTER_ROOT, stageOptions } from './stage';
import { asJob, hasScript, onTerminal, TERMINAL_OPTIONS } from './terminal';

/** Service variables, which are inherited: 400 Services would exceed bubblewrap's 9,000 words. */
const SERVICE_LINK = /^[A-Z\d_]+_(SERVICE_HOST|PORT)(_\w+)?$/;
/** What a shell adds to the variables. */
const OF_SHELL = ['OLDPWD', 'SHLVL', '_'];

/** Plans one start. Close it afterwards. */
export class ProcessPlanner {
  readonly warnings: string[] = [];
  readonly #pod: PodSetting;
  readonly #programs: Bubblewrap;
  readonly #descriptors: number[] = [];

  constructor(pod: PodSetting, programs: Bubblewrap) {
    this.#pod = pod;
    this.#programs = programs;
  }

  /**
   * The options for one mount. Another container may replace a part of a `subPath` with a link at
   * any time. So this checks what it has opened, and bubblewrap fails unless it has mounted that
   * same file.
   */
  readonly bind = ({ source, target, isReadOnly, confinedTo }: Mount): readonly string[] => {
    const option = isReadOnly ? '--ro-bind' : '--bind';
    const { descriptor, path } = openSource(source);
    const isConfined = confinedTo !== undefined && isWithin(path, confinedTo);
    if (isConfined && descriptor !== undefined && this.#programs.bindsDescriptors)
      return [`${option}-fd`, this.#pass(descriptor), target];
    if (descriptor !== undefined) closeSync(descriptor);
    if (confinedTo === undefined) return [option, path, target];
    if (!isConfined)
      throw new Error(`The subPath of the mount at ${target} leads out of its volume.`);
    const why = descriptor ? 'This bubblewrap lacks --bind-fd' : 'Its folder is private to a user';
    this.warnings.push(`${why}, so a container could swap the subPath at ${target} for a link`);
    return [option, path, target];
  };

  /** `enter` is the words that enter the Pod's namespaces. */
  plan(recipe: Recipe, container: Container, enter: readonly string[]): ProcessPlan {
    const { hostname, identity } = this.#pod;
    const { uid, gid, groups, capabilities } = recipe.user;
    const hasOwnPids = identity.sharesProcesses !== true;
    const hasInit = hasOwnPids && container.origin.kind === 'mapped';
    const variables = Object.entries(recipe.env);
    const isInherited = ([name]: readonly [string, string]): boolean =>
      SERVICE_LINK.test(name) && !/^\d/.test(name);
    const filterPath = writeFilter(recipe, container);
    const hasTerminal = container.console?.tty === true && hasScript(this.#programs);
    const readOnly = container.security?.isRootReadOnly === true ? ['--remount-ro', '/'] : [];
    const processOptions = [
      ['--uid', String(uid), '--gid', String(gid)],
      '--die-with-parent',
      ['--cap-drop', 'ALL'],
      ...capabilities.flatMap((each) => ['--cap-add', `CAP_${each}`]),
      ...(filterPath === undefined ? [] : ['--seccomp', '5']),
      ...ENTER_ROOT,
      container.security?.isPrivileged === true ? [] : ['--ro-bind', '/proc/sys', '/proc/sys'],
      ['--chdir', recipe.workingDir],
      ...(hasTerminal ? TERMINAL_OPTIONS : []),
      ...OF_SHELL.flatMap((name) => ['--unsetenv', name]),
      // As options, so that `LD_PRELOAD` cannot act on the launcher.
      ...variables.flatMap((each) => (isInherited(each) ? [] : ['--setenv', ...each])),
    ].flat();
    // The image has its say too, as through the home folder in its /etc/passwd.
    if ([...processOptions, ...recipe.fileOptions].some((each) => each.includes('\0'))) {
      throw new Error('A variable or a path of the container has a NUL byte.');
    }
    const { bwrap } = this.#programs;
    // A shell's own job would not be process 1, which only another shell does not mind.
    const isShell = hasTerminal && /^(\S*\/)?(da)?sh$/.test(recipe.command.join(' '));
    const asUser = recipe.users && {
      words: recipe.users.launcher(recipe.user, recipe.actsAsCaller ? undefined : groups),
      descriptors: recipe.users.descriptors,
    };
    const inStage = [
      ...(asUser?.words ?? []),
      bwrap,
      ...PROCESS_WORDS,
      ...(isShell ? asJob(recipe.command, recipe.command[0]) : recipe.command),
    ];
    return {
      words: [
        ...enter,
        ...recipe.wrapper,
        bwrap,
        '--args',
        '6',
        '--',
        ...(hasTerminal ? onTerminal(inStage) : inStage),
      ],
      env: { ...this.#programs.env, ...Object.fromEntries(variables.filter(isInherited)) },
      stageOptions: stageOptions([...recipe.fileOptions, ...readOnly]),
      firstOptions: [
        ...this.#userOptions(recipe),
        '--unshare-uts',
        '--hostname',
        hostname,
        ...(hasOwnPids ? ['--unshare-pid', ...(hasInit ? [] : ['--as-pid-1'])] : []),
      ],
      processOptions,
      asUser,
      filterPath,
      descriptors: this.#descriptors,
      hasOwnPids,
      hasTerminal,
      hasInit,
    };
  }

  close(): void {
    for (const descriptor of this.#descriptors) closeSync(descriptor);
  }

  #userOptions({ users }: Recipe): readonly string[] {
    if (users === undefined) return ['--unshare-user'];
    const pass = (index: 0 | 1): string =>
      this.#pass(openSync(`/proc/self/fd/${users.descriptors[index]}`, 'r'));
    return ['--userns', pass(0), '--userns2', pass(1)];
  }

  /** Returns the number that the descriptor has in bubblewrap. */
  #pass(descriptor: number): string {
    return String(FIRST_DESCRIPTOR + this.#descriptors.push(descriptor) - 1);
  }
}

/** There is no descriptor if a container's user has closed a folder on the way. */
function openSource(source: string): { readonly descriptor?: number; readonly path: string } {
  try {
    const descriptor = openSync(source, O_PATH);
    return { descriptor, path: readlinkSync(`/proc/self/fd/${descriptor}`) };
  } catch (error) {
    const script = '[ ! -p "$0" ] && readlink -n /proc/self/fd/3 3< "$0"';
    return { path: retryAsRoot(error, script, [source]) };
  }
}

function writeFilter({ feigned }: Recipe, { folder }: Container): string | undefined {
  const filter = rootCallFilter(feigned, process.arch);
  if (filter === undefined) return undefined;
  writeFileSync(join(folder, 'seccomp'), filter);
  return join(folder, 'seccomp');
}
