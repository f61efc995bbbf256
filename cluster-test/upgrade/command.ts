/** Runs the `keelson` command of a chosen version. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { run } from '../process/kubectl';
import { eventually } from '../process/process-cluster';

/** A replica or an API server that was started without a supervisor. */
export interface Service {
  /** Sends SIGTERM, and resolves with the exit code. */
  stop(): Promise<number | null>;
}

/** Runs a command that must succeed, and returns its output. */
export async function outputOf(command: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await run(process.execPath, [command, ...args]);
  if (exitCode === 0) return stdout;
  throw new Error(`keelson ${args.join(' ')} exited with ${exitCode}: ${stdout}${stderr}`);
}

/** Starts a service, and resolves when it logs that it is ready. */
export async function startService(command: string, ...args: readonly string[]): Promise<Service> {
  const child = spawn(process.execPath, [command, ...args, '--log-format=json'], {
    // The service stops when the IPC channel closes, so it cannot outlive the test.
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  const exited = once(child, 'exit');
  let log = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => (log += text));
  await eventually(`keelson ${args.join(' ')} is ready`, () => {
    if (child.exitCode !== null) throw new Error(`keelson ${args.join(' ')} exited: ${log}`);
    return log.includes('"message":"ready"');
  });
  return {
    async stop() {
      child.kill('SIGTERM');
      await exited;
      return child.exitCode;
    },
  };
}
