/** Single checks of whether an operator has started. Each says why not, or resolves undefined. */
import { once } from 'node:events';
import { connect, type ConnectionOptions } from 'node:tls';
import { whenAborted } from '../../../base/async/abortable';
import { childSignal } from '../../../base/async/child-signal';
import { sendRequest } from '../../../base/node/network/http-request';
import type { Readiness } from '../model/scenario';
import { describeExit } from '../../command/start-command';
import { startScript, type ScriptOptions } from './script';

const SILENCE_MS_MAX = 5000;

/** Checks the scenario's `ready`. Like the kubelet, it does not verify a certificate. */
export async function whyNotReady(
  ready: Readiness,
  options: ScriptOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (ready.kind === 'command') return whyScriptFails(ready.script, options, signal);
  const url = ready.url.replace(
    /\$(?:(\w+)|\{(\w+)\})/g,
    (text, bare?: string, braced?: string) => options.env[bare ?? braced ?? ''] ?? text,
  );
  try {
    const response = await sendRequest({
      url,
      agent: false,
      rejectUnauthorized: false,
      signal,
      idleTimeoutMs: SILENCE_MS_MAX,
    });
    const { statusCode = 0 } = response.destroy();
    return statusCode >= 200 && statusCode < 400 ? undefined : `${url} responds with ${statusCode}`;
  } catch (error) {
    return `${url} does not respond: ${(error as Error).message}`;
  }
}

async function whyScriptFails(
  script: string,
  options: ScriptOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  const shell = await startScript(script, 0, options);
  const child = childSignal(signal);
  await Promise.race([shell.exited, whenAborted(child.signal)]).finally(child.end);
  await shell.kill();
  const exit = await shell.exited;
  if (exit.code === 0) return undefined;
  return [`the "ready" command ${describeExit(exit)}`, ...shell.lastLines.slice(-1)].join(': ');
}

/** Whether a TLS server is there. Unlike a bare connection, a handshake logs no error there. */
export async function servesTls(target: ConnectionOptions, signal: AbortSignal): Promise<boolean> {
  const socket = connect({ ...target, rejectUnauthorized: false });
  socket.on('error', () => undefined);
  socket.setTimeout(SILENCE_MS_MAX, () => socket.destroy(new Error('timed out')));
  try {
    await once(socket, 'secureConnect', { signal });
    socket.resume().end();
    return true;
  } catch {
    socket.destroy();
    return false;
  }
}
