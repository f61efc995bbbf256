/** The parts of gRPC over HTTP/2 that the etcd API's server and client share. */
export {
  onDuplex,
  onServerStream,
  onUnary,
  type Call,
  type CallMeter,
  type Implementation,
  type MeterCall,
  type MeteredMethod,
  type Receiver,
} from './implementation';
export { CallSignal } from './call-signal';
export { frameMessage, MessageReader } from './message-frames';
export { GrpcServer } from './server';
export { errorOfTrailers, GRPC_CODES, GrpcError, trailersOf, type GrpcErrorCode } from './status';
export { parseTimeoutMs } from './timeout';
export { Http1Clients, type StreamedBody, type WebExchange } from './web-exchange';
