/** Sends a request of the comparison to a server on loopback. */
import type { Agent } from 'node:https';
import { open1, type Target } from '../../../../apiserver/test-support/tls-client';
import { flowUidsOf, headersOf, readContent, type Request, type Response } from './server';

/** Uses HTTP/1.1, and reads the whole response. */
export async function sendOverHttp(
  agent: Agent,
  target: Target,
  request: Request,
): Promise<Response> {
  const { method, path, bytes: body = request.body } = request;
  const headers = { ...headersOf(request), 'content-length': String(Buffer.byteLength(body)) };
  const { response } = await open1(target, { agent, method, path, headers, body });
  return {
    code: response.statusCode ?? 0,
    warnings: response.headersDistinct['warning'] ?? [],
    flowUids: flowUidsOf(response.headers),
    ...(await readContent(response, request, response.headers['content-type'])),
  };
}
