/** Protobuf messages as plain typed objects, by generated code on protobufjs's runtime. */
export type { DecodeOptions } from './checked-reader';
export type { FieldDescriptor, MessageDescriptor } from './descriptor';
export { MessageBuffer } from './message-buffer';
export { MessageType, type Given, type Of } from './message-type';
export type { Method, MethodKind } from './method';
