/** Warnings about a pod's containers (k8s: pkg/api/pod/warnings.go). */
import type { FeatureGates } from '../../../../../features';
import { listAt, numberAt, objectsAt, textAt, valueAt } from '../../../../../machinery/fields';
import { isJsonObject } from '../../../../../machinery/json';
import type { Json, JsonObject } from '../../../../../machinery/object';
import { isRepeat, isUnset } from '../../../validation/check';
import { fractionalByteWarnings } from '../../../validation/quantities';
import { containersOf } from '../container-lists';
import { COMPARED_ITEMS_MAX } from './limits';

/** Warnings about the containers and the overhead of the spec at `at`. */
export function* containerWarnings(
  gates: FeatureGates,
  spec: JsonObject,
  at: string,
): Iterable<string> {
  yield* byteWarnings(spec['overhead'], `${at}.overhead`);
  const ports: LocatedPort[] = [];
  for (const { container, path } of containersOf(spec, at)) {
    yield* byteWarnings(valueAt(container, 'resources', 'limits'), `${path}.resources.limits`);
    yield* byteWarnings(valueAt(container, 'resources', 'requests'), `${path}.resources.requests`);
    yield* hiddenVariableWarnings(container, path);
    objectsAt(container, 'ports').forEach((port, i) =>
      ports.push({ port, path: `${path}.ports[${i}]` }),
    );
  }
  if (ports.length === 0) return;
  yield* portWarnings(ports);
  if (gates.isEnabled('PortNameWarning')) yield* portNameWarnings(ports);
}

function byteWarnings(amounts: Json | undefined, at: string): readonly string[] {
  if (!isJsonObject(amounts)) return [];
  return [
    ...fractionalByteWarnings(amounts['memory'], `${at}[memory]`),
    ...fractionalByteWarnings(amounts['ephemeral-storage'], `${at}[ephemeral-storage]`),
  ];
}

function* hiddenVariableWarnings(container: JsonObject, at: string): Iterable<string> {
  const names = new Set<string>();
  for (const [i, variable] of listAt(container, 'env').entries()) {
    const name = textAt(variable, 'name');
    if (!isRepeat(names, name)) continue;
    const value = textAt(variable, 'value');
    const extendsPrevious = value.includes(`$(${name})`) && value !== `$(${name})`;
    if (extendsPrevious) continue;
    const hidden = `previous definition of ${JSON.stringify(name)}`;
    yield `${at}.env[${i}]: hides ${hidden}, which may be dropped when using apply`;
  }
}

interface LocatedPort {
  readonly port: JsonObject;
  readonly path: string;
}

function* portWarnings(ports: readonly LocatedPort[]): Iterable<string> {
  const byNumber = new Map<string, LocatedPort[]>();
  for (const { port, path } of ports) {
    const containerPort = numberAt(port, 'containerPort') ?? 0;
    const protocol = textAt(port, 'protocol');
    if (!isUnset(port['hostIP']) && isUnset(port['hostPort'])) {
      const shown =
        `Name:${textAt(port, 'name')} HostPort:0 ContainerPort:${containerPort} ` +
        `Protocol:${protocol} HostIP:${textAt(port, 'hostIP')}`;
      yield `${path}: hostIP set without hostPort: {${shown}}`;
    }
    const key = `${containerPort}/${protocol}`;
    const earlier = byNumber.get(key) ?? [];
    for (const other of earlier) {
      const conflict = conflictOf(port, other.port);
      if (conflict !== undefined) yield `${path}: ${conflict} port definition with ${other.path}`;
    }
    if (earlier.length < COMPARED_ITEMS_MAX) earlier.push({ port, path });
    byNumber.set(key, earlier);
  }
}

function conflictOf(port: JsonObject, other: JsonObject): string | undefined {
  const isSamePort = port['hostPort'] === other['hostPort'];
  if (isSamePort && port['hostIP'] === other['hostIP']) return 'duplicate';
  if (isUnset(port['hostPort']) || isUnset(other['hostPort'])) return 'overlapping';
  const isOneWildcard = isUnset(port['hostIP']) !== isUnset(other['hostIP']);
  return isSamePort && isOneWildcard ? 'dangerously ambiguous' : undefined;
}

function* portNameWarnings(ports: readonly LocatedPort[]): Iterable<string> {
  const firstPaths = new Map<string, string>();
  for (const { port, path } of ports) {
    const name = textAt(port, 'name');
    const first = firstPaths.get(name);
    if (first === undefined) firstPaths.set(name, path);
    else if (name !== '') {
      const effect = `services and probes that select ports by name will use ${first}`;
      yield `${path}: duplicate port name "${name}" with ${first}, ${effect}`;
    }
  }
}
