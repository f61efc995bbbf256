/** How the methods of a service appear in TypeScript. */
import type { Service, Type } from 'protobufjs';
import { camelCase, optionValues } from './schema';

/** A `Method` of `base/protobuf`, with its messages by name. */
export interface MethodEntry {
  readonly name: string;
  readonly kind: string;
  readonly path: string;
  readonly httpPaths: readonly string[];
  readonly request: string;
  readonly response: string;
}

/** The methods of a service. */
export function methodsOf(service: Service): readonly MethodEntry[] {
  return service.methodsArray.map((method) => {
    const responseKind = method.responseStream === true ? 'serverStream' : 'unary';
    return {
      name: optionValues(method, 'ts_method')[0] ?? camelCase(method.name),
      kind: method.requestStream === true ? 'duplex' : responseKind,
      path: `/${service.fullName.slice(1)}/${method.name}`,
      httpPaths: optionValues(method, 'http_path'),
      request: (method.resolvedRequestType as Type).name,
      response: (method.resolvedResponseType as Type).name,
    };
  });
}
