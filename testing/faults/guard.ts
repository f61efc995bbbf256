/**
 * Cleans up after a harness that could not: a shell that waits for the end of its input, which the
 * system closes however the harness ends. Then it kills what still runs, unmounts what is mounted,
 * and removes what is temporary. Processes of the cluster end by themselves when they lose their
 * supervisor, but not while they are paused.
 */
import type { ChildProcess } from 'node:child_process';
import { spawn } from '../../base/node/process/child-process';
import {
  startChild,
  type ChildEnd,
  type ChildEvents,
  type ChildSpec,
  type RunningChild,
} from '../../supervisor/children/child-process';

/** Reads `run PID`, `ended PID`, `mounted PATH` and `temporary PATH` until its input ends. */
const SCRIPT = `
trap '' INT TERM HUP
pids=' '
mounts=''
temporary=''
while read -r what which; do
  case "$what" in
    run) pids="$pids$which " ;;
    ended) pids=$(printf %s "$pids" | sed "s/ $which / /") ;;
    mounted) mounts="$mounts$which
" ;;
    temporary) temporary="$which" ;;
  esac
done
[ "$pids" = ' ' ] || kill -9 $pids
printf %s "$mounts" | while read -r path; do umount -l "$path"; done
# Who was just killed may still finish a file.
[ -z "$temporary" ] || rm -rf "$temporary" || { sleep 1; rm -rf "$temporary"; }
`;

/** Knows what must not outlive this process. */
export class Guard {
  readonly #shell: ChildProcess;

  constructor() {
    // A group of its own: Control-C is for the harness.
    this.#shell = spawn('sh', ['-c', SCRIPT], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    this.#shell.stdin?.on('error', () => undefined);
    this.#shell.unref();
  }

  /** Starts a child of a supervisor, which is killed if it still runs when the guard cleans up. */
  startChild(spec: ChildSpec, events: ChildEvents): RunningChild {
    const onEnd = (end: ChildEnd): void => {
      this.ended(running.pid);
      events.onEnd(end);
    };
    const running = startChild(spec, { ...events, onEnd });
    // A process that failed to spawn has no pid, and `kill -1` would signal every process.
    if (running.pid > 0) this.started(running.pid);
    return running;
  }

  started(pid: number): void {
    this.#tell(`run ${pid}`);
  }

  ended(pid: number): void {
    this.#tell(`ended ${pid}`);
  }

  mounted(path: string): void {
    this.#tell(`mounted ${path}`);
  }

  /** Registers the directory to remove at cleanup; there is one at most. */
  temporary(path: string): void {
    this.#tell(`temporary ${path}`);
  }

  /** Cleans up now; resolves when that is done. */
  release(): Promise<void> {
    return new Promise((resolve) => {
      this.#shell.ref();
      this.#shell.once('exit', () => resolve());
      this.#shell.stdin?.end();
    });
  }

  #tell(line: string): void {
    this.#shell.stdin?.write(`${line}\n`);
  }
}
