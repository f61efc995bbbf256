/** One request over a connection that the caller has opened, and destroys to cancel or finish. */
import { request as plainRequest, type OutgoingHttpHeaders } from 'node:http';
import { connect } from 'node:http2';
import { request as tlsRequest } from 'node:https';
import type { Duplex } from 'node:stream';
import { deferHandshake } from './defer-handshake';

/** What is read of a response. */
export interface ResponseHead {
  readonly status: number;
  readonly location: string | undefined;
}

const GRPC_PREFIX_BYTES = 5;
const GRPC_RESPONSE_BYTES_MAX = 64 * 1024;

/** Sends a GET. For `https`, the server's certificate is not verified. */
export function getOver(
  socket: Duplex,
  url: URL,
  headers: OutgoingHttpHeaders,
): Promise<ResponseHead> {
  return new Promise((resolve, reject) => {
    const isTls = url.protocol === 'https:';
    if (isTls) deferHandshake(socket);
    const overTls = { headers, socket, agent: false, rejectUnauthorized: false };
    const request = isTls
      ? tlsRequest(url, overTls)
      : plainRequest(url, { headers, createConnection: () => socket });
    request.on('response', (response) => {
      response.on('error', reject).resume();
      resolve({ status: response.statusCode ?? 0, location: response.headers.location });
    });
    request.on('error', reject).on('close', () => reject(new Error('EOF')));
    request.end();
  });
}

/** Calls a unary gRPC method without TLS. Rejects unless its status is OK. */
export function callOver(socket: Duplex, url: URL, message: Uint8Array): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const session = connect(url, { createConnection: () => socket }).on('error', reject);
    const stream = session.request({
      ':method': 'POST',
      ':path': url.pathname,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    let body = Buffer.alloc(0);
    let fields: Readonly<Record<string, unknown>> = {};
    // A response without a body carries its trailers in the headers.
    const keep = (given: typeof fields): void => {
      fields = given;
    };
    stream.on('response', keep).on('trailers', keep);
    stream.on('data', (chunk: Buffer) => {
      body = Buffer.concat([body, chunk]).subarray(0, GRPC_RESPONSE_BYTES_MAX);
    });
    stream.on('error', reject).on('close', () => {
      session.destroy();
      const { 'grpc-status': code = 'missing', 'grpc-message': text = '' } = fields;
      if (code === '0') resolve(body.subarray(GRPC_PREFIX_BYTES));
      else reject(new Error(`gRPC status ${String(code)} ${String(text)}`.trim()));
    });
    const prefix = Buffer.alloc(GRPC_PREFIX_BYTES);
    prefix.writeUInt32BE(message.length, 1);
    stream.end(Buffer.concat([prefix, message]));
  });
}
