/** Memory and flood limits around `node:http2`, shared by the API server and the gRPC server. */
export { Http2Connection } from './connection';
export {
  CONNECTION_HEADERS,
  decodeHeaderValue,
  HEADER_BYTES_MAX,
  isUtf8HeaderValue,
  utf8HeaderValue,
  type Http2Headers,
} from './headers';
export { ImpersonationCounter } from './impersonation-counter';
export { withMaskedAuthority } from './mask-authority';
export { ReadPacer, type ReadGate } from './read-pacer';
export type { Http2Stream, StreamReader } from './stream';
export { StreamDuplex } from './stream-duplex';
export { wrapSocket } from './wrap-socket';
export { callOver, getOver } from './single-request';
