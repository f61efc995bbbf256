/** Protobuf messages as plain typed objects, on code that protobufjs generates at build time. */
export { TooManyItemsError, type DecodeOptions } from './checked-reader';
export { hasField } from './has-field';
export * as convert from './conversions';
export type { FieldDescriptor, MessageDescriptor } from './descriptor';
export { MessageBuffer } from './message-buffer';
export { MessageType, type Given, type Of } from './message-type';
export type { Method, MethodKind } from './method';
