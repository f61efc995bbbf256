/**
 * Turns the name of a Kubernetes object, as `keelson history` takes it, into what to restore. It
 * reads only the store, so it also works beside kube-apiserver, and while the API is down.
 */
import { keyAfter, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { escapeControls } from '../../base/encoding/escape-controls';
import { CommandError } from '../../base/failure';
import { registryResourceOf } from '../../store/registry-resource';
import { unlessForbidden } from './forbidden';
import { History, type PastKv } from './history';
import { isCrd, isNamespace, namespaceOf, registryRange, type Scope } from './kubernetes';
import { EARLIER_VALUE } from './selection';
import { survey, type Survey } from './survey';

/** `[KIND/]NAME`, and the `--namespace` beside it. */
export interface ObjectName {
  readonly kind: string | undefined;
  readonly name: string;
  readonly namespace: string | undefined;
}

type Place = Record<'resource' | 'namespace', string | undefined>;
type Named = Place & Record<'id' | 'key', string>;

const CHOICES_MAX = 10;

/** Whether a scope's one key, such as `app/config`, may rather be the name of an object. */
export async function mayMeanObject(kv: PastKv, scope: Scope): Promise<boolean> {
  const objects = await unlessForbidden(kv.list(registryRange(scope), { limit: 1 }));
  if (objects === undefined || objects.keyValues.length === 0) return false;
  const found = await unlessForbidden(surveyOf(kv, scope));
  return found === undefined || found.last.size + found.present.size === 0;
}

/** The key of an object. Undefined for an unknown kind, or a bare name that nothing deleted has. */
export async function findKey(
  kv: PastKv,
  scope: Scope,
  object: ObjectName,
): Promise<string | undefined> {
  const { kind, name, namespace = 'default' } = object;
  if (kind === undefined) return findDeleted(kv, scope, object);
  // Loaded only when needed: the kinds bring in most of the API server.
  const { findResource } = require('./stored-resources') as typeof import('./stored-resources');
  const resource = await findResource(kv, scope, kind);
  if (resource === undefined) return undefined;
  return `${scope.registry}${resource.keySegment}/${resource.isNamespaced ? `${namespace}/` : ''}${name}`;
}

/** An object's key, or for a Namespace or a CRD also the objects that went with it. */
export function scopeOfObject(scope: Scope, key: string): Scope {
  const start = utf8(key);
  const name = key.slice(key.lastIndexOf('/') + 1);
  const all = { registry: scope.registry, range: registryRange(scope) };
  if (isNamespace(scope, start)) return { ...all, namespace: name };
  if (isCrd(scope, start)) return { ...all, crd: name };
  return { ...all, range: { start, end: keyAfter(start) } };
}

/** Throws if no deletion of an object is known, but one of its name in another namespace. */
export async function checkNamespace(kv: PastKv, scope: Scope, key: string): Promise<void> {
  const { registry } = scope;
  const { namespace } = placeOf(key.slice(registry.length));
  if (namespace === undefined) return;
  const own = await surveyOf(kv, scopeOfObject(scope, key));
  if (own.last.size > 0) return;
  const name = key.slice(key.lastIndexOf('/') + 1);
  const start = utf8(key.slice(0, -`${namespace}/${name}`.length));
  const range = { start, end: prefixRangeEnd(start) };
  const all = await unlessForbidden(surveyOf(kv, { registry, range }));
  if (all !== undefined) refuseElsewhere(all, registry, name, namespace);
}

/** The only deleted object with this name, of any kind. The error lists the alternatives. */
async function findDeleted(
  kv: PastKv,
  scope: Scope,
  { name, namespace }: ObjectName,
): Promise<string | undefined> {
  const { registry } = scope;
  const found = await surveyOf(kv, { registry, range: registryRange(scope) });
  const { last, present } = found;
  const isHere = (each: Named): boolean =>
    [undefined, namespace ?? each.namespace].includes(each.namespace);
  const named = namedIn(last, registry, name).filter(isHere);
  if (named.length === 0) {
    if (namespace !== undefined) refuseElsewhere(found, registry, name, namespace);
    const live = namedIn(present, registry, name).filter(isHere);
    const title = `No deletion of "${name}" was found, and it exists. ${EARLIER_VALUE} Name it as:`;
    if (live.length > 0) throw choicesError(title, name, live);
  }
  const missing = named.filter(({ id }) => !present.has(id));
  const choices = missing.length > 0 ? missing : named;
  if (choices.length <= 1) return choices[0]?.key;
  const title = `Several deleted objects are named "${name}". Expected KIND/NAME, such as:`;
  throw choicesError(title, name, choices);
}

/** Throws if objects with this name are deleted. The caller has found none in `namespace`. */
function refuseElsewhere(found: Survey, registry: string, name: string, namespace: string): void {
  const missing = namedIn(found.last, registry, name).filter(({ id }) => !found.present.has(id));
  if (missing.length === 0) return;
  const title = `No deletion of "${name}" was found in the namespace ${namespace}. Did you mean:`;
  throw choicesError(title, name, missing);
}

/** The objects with this name among a survey's keys. */
function namedIn(keys: ReadonlyMap<string, unknown>, registry: string, name: string): Named[] {
  return [...keys.keys()]
    .map((id) => ({ id, key: Buffer.from(id, 'latin1').toString() }))
    .filter(({ key }) => key.endsWith(`/${name}`))
    .map(({ id, key }) => ({ id, key, ...placeOf(key.slice(registry.length)) }))
    .filter((each) => each.resource !== undefined);
}

function choicesError(title: string, name: string, choices: readonly Named[]): CommandError {
  const lines = choices.map(({ resource = '', namespace: place }) =>
    escapeControls(`  ${resource}/${name}${place === undefined ? '' : ` -n ${place}`}`),
  );
  return new CommandError([title, ...lines.sort().slice(0, CHOICES_MAX)].join('\n'));
}

function placeOf(path: string): Place {
  return { resource: registryResourceOf(`/registry/${path}`)?.name, namespace: namespaceOf(path) };
}

async function surveyOf(kv: PastKv, scope: Scope): Promise<Survey> {
  const span = { from: 1, to: await kv.currentRevision() };
  return survey(new History(kv, scope), span, () => Promise.resolve(undefined));
}
