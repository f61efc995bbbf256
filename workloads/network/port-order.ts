/**
 * The order of ports in Endpoints and EndpointSlices. Kubernetes sorts them by a hash of Go's
 * rendering of each, so code that expects the Service's order must fail here too. The hash is that
 * of Kubernetes 1.34; later releases use another.
 */
import { hexDigest } from '../../base/digest';
import type { EndpointSlice } from '../../apiserver/controllers';
import type { BackendPort } from './backends';

type SlicePorts = NonNullable<EndpointSlice['ports']>;

/** Sorts the ports of a subset of an Endpoints object. */
export function inSubsetOrder(ports: readonly BackendPort[]): BackendPort[] {
  return sortByHash(
    ports,
    ({ name, port, protocol = 'TCP', appProtocol = '<nil>' }) =>
      `Name:(string)${name} Port:(int32)${port} Protocol:(v1.Protocol)${protocol} AppProtocol:(*string)${appProtocol}`,
  );
}

/** Sorts the ports of an EndpointSlice. */
export function inSliceOrder(ports: SlicePorts): SlicePorts {
  return sortByHash(
    ports,
    ({ name = '', port = 0, protocol = 'TCP', appProtocol = '<nil>' }) =>
      `Name:(*string)${name} Protocol:(*v1.Protocol)${protocol} Port:(*int32)${port} AppProtocol:(*string)${appProtocol}`,
  );
}

function sortByHash<T>(ports: readonly T[], fieldsOf: (port: T) => string): T[] {
  const hashOf = (port: T): string => hexDigest('md5', `(v1.EndpointPort){${fieldsOf(port)}}`);
  return ports.toSorted((a, b) => (hashOf(a) < hashOf(b) ? -1 : 1));
}
