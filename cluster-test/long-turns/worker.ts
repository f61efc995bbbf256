/** The process behind `RemoteClient`. It exits with its parent. */
import { connect, constants, type ClientHttp2Session } from 'node:http2';
import { convertWidgets } from '../../apiserver/test-support/converted-widgets';
import { WebhookServer } from '../../apiserver/test-support/webhook-server';
import type { Command, RemoteRequest, RemoteResponse, Target } from './remote-client';

/** As large as Go's, so that flow control does not pace the server. */
const WINDOW_BYTES = 4 * 1024 * 1024;

const sessions = new Map<string, ClientHttp2Session>();

function sessionOf({ origin, tls }: Target): ClientHttp2Session {
  const known = sessions.get(origin);
  if (known !== undefined && !known.closed && !known.destroyed) return known;
  const settings = { initialWindowSize: WINDOW_BYTES };
  const session = connect(origin, { ...tls, settings, maxSessionMemory: 1000 });
  session.on('connect', () => session.setLocalWindowSize(16 * WINDOW_BYTES));
  // Its streams close too, and report the failure.
  session.on('error', () => undefined);
  sessions.set(origin, session);
  return session;
}

function send(request: RemoteRequest & Target): Promise<RemoteResponse> {
  const { method = 'GET', path, headers, body, until = Infinity } = request;
  const stream = sessionOf(request).request(
    { ':method': method, ':path': path, 'content-type': 'application/json', ...headers },
    { endStream: body === undefined },
  );
  if (body !== undefined) stream.end(JSON.stringify(body));
  const response = { status: 0, bytes: 0, text: '' };
  let tail: Buffer = Buffer.alloc(0);
  let isComplete = typeof until === 'number';
  const isEnough = (chunk: Buffer): boolean => {
    if (typeof until === 'number') return response.bytes >= until;
    const searched = Buffer.concat([tail, chunk]);
    tail = searched.subarray(-until.length);
    return (isComplete ||= searched.includes(until));
  };
  stream.on('response', (head) => {
    response.status = head[':status'] ?? 0;
    if (until === 0) stream.close(constants.NGHTTP2_CANCEL);
  });
  stream.on('data', (chunk: Buffer) => {
    response.bytes += chunk.length;
    if (request.keepsText === true || response.status >= 400) response.text += chunk.toString();
    if (isEnough(chunk)) stream.close(constants.NGHTTP2_CANCEL);
  });
  return new Promise((resolve) => {
    const fail = (text: string): void => resolve({ ...response, status: 0, text });
    stream.on('error', ({ message }: Error) => fail(message));
    stream.on('close', () => (isComplete ? resolve(response) : fail(`no "${until}" in the body`)));
  });
}

async function sendCopies(request: RemoteRequest & Target): Promise<RemoteResponse> {
  const copies = Array.from({ length: request.copies ?? 1 }, () => send(request));
  const rank = ({ status }: RemoteResponse): number => (status === 0 ? Infinity : status);
  const responses = await Promise.all(copies);
  return responses.reduce((worst, each) => (rank(each) > rank(worst) ? each : worst));
}

async function serveConversion(): Promise<object> {
  const server = await WebhookServer.start();
  return server.handle('/convert', ({ json }) => {
    server.takeRequests();
    return convertWidgets(json);
  });
}

process.on('message', (command: Command) => {
  const done = command.kind === 'send' ? sendCopies(command.request) : serveConversion();
  // A failure ends this process, and so fails the test.
  void done.then((result) => process.send?.({ id: command.id, result }));
});
process.on('disconnect', () => process.exit());
