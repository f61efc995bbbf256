/** The ways into a container of the `isolated` level. */
import { sharedAbortController } from '../../../base/async/shared-abort';
import type { ContainerEntry } from '../../../workloads';
import type { Container } from '../level';
import { ContainerConsole } from './console';
import type { FirstProcess } from './container-process';
import { execIn, type ExecTarget } from './exec';
import type { Monitor } from './monitor';
import { resizer } from './terminal';

/** Builds `exec` and `attach` for a container, which may already have exited. */
export function containerEntry(
  { origin, console: wanted = {} }: Container,
  { command: { exited }, pid = 0, stagePid = 0, streams }: FirstProcess,
  parts: Pick<ExecTarget, 'plan' | 'programs' | 'network'>,
  { onExec, afterExec }: Monitor,
): ContainerEntry {
  const life = sharedAbortController();
  void exited.then(() => life.abort());
  const target = { ...parts, pid, stagePid, signal: life.signal };
  const livePid = (): number | undefined => (life.signal.aborted ? undefined : pid);
  const { attach } = new ContainerConsole({
    ...streams,
    stdin: wanted.stdin === true ? streams.stdin : undefined,
    isInputOnce: wanted.stdinOnce === true,
    exited,
    resize: parts.plan.hasTerminal ? resizer(livePid, parts.programs) : undefined,
  });
  return {
    isMapped: origin.kind === 'mapped',
    hasRealUsers: parts.plan.asUser !== undefined && origin.kind === 'loaded',
    attach,
    exec: (command, ...more) => {
      onExec(command);
      return execIn(target, command, ...more).finally(afterExec);
    },
  };
}
