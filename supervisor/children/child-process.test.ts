/** The order of a child's messages and its end, in a supervisor that is paused. */
import { execFileSync } from 'node:child_process';
import t from 'tap';
import { startChild, type ChildEnd } from './child-process';

/** Blocks the event loop until a child has exited. */
function blockUntilExit(pid: number): void {
  const wait = `until ps -o stat= -p ${pid} | grep -q Z; do sleep 0.01; done`;
  execFileSync('sh', ['-c', wait], { timeout: 60_000 });
}

function specOf(script: string): Parameters<typeof startChild>[0] {
  return { name: 'a', role: 'replica', args: () => ['-e', script], env: {}, logFile: undefined };
}

t.test('the last message of a child counts, even if its exit is noticed first', async (t) => {
  const ready = `process.send({ kind: 'ready', addresses: [] })`;
  const fail = `process.send({ kind: 'failed', message: 'why' }, () => process.exit(1))`;
  const end = await new Promise<ChildEnd>((onEnd) => {
    const failing = startChild(specOf(`process.on('message', () => ${fail}); ${ready}`), {
      onEnd,
      onReady: () => {
        // One poll returns the message and the SIGCHLD of this child. Handling that reaps both.
        const other = startChild(specOf(ready), {
          onEnd: () => undefined,
          onReady: () => {
            failing.stop();
            blockUntilExit(failing.pid);
          },
        });
        blockUntilExit(other.pid);
      },
    });
  });
  t.match(end, { how: 'exit code 1', lastMessage: 'why' });
});
