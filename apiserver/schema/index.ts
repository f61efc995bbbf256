/** Schemas of built-in types: reading, decoding. */
export * from './builtin-types';
export * from './decode';
export { escapeLikeGo } from './go-json';
export { KindCodec } from './kind-codec';
export { FieldReader } from './protobuf/codec';
export * from './protobuf/envelope';
export * from './openapi-document';
export * from './openapi-files';
export { openapiV2Document } from './openapi-v2';
export { encodeOpenapiV2 } from './openapi-v2-protobuf';
export * from './strategic-merge-patch';
export * from './structural-schema';
