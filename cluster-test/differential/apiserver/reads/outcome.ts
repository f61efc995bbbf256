/**
 * Reduces a response to the lines that are compared: its status, items or events, in their order.
 * Objects are shown by name, revision and labels, since the sweep compares whole bodies.
 */
import { objectAt, objectsAt, textAt, valueAt } from '../../../../apiserver/machinery/fields';
import type { Json } from '../../../../apiserver/machinery/object';
import type { Stream } from './connection';
import { OWN_LABEL } from './fixtures';
import type { Read, Subject } from './subject';

/** What a server made of a case. */
export interface Outcome {
  readonly lines: readonly string[];
  readonly warnings: string;
}

/** More pages than any collection has objects. */
const PAGES_MAX = 12;

/** The value of a parameter, if the read has it. */
export function parameterOf({ parameters }: Read, name: string): string | undefined {
  return parameters.find(([each]) => each === name)?.[1];
}

function objectLine(subject: Subject, object: Json | undefined): string {
  const metadata = objectAt(object, 'metadata');
  const labels = Object.entries(objectAt(metadata, 'labels')).map((pair) => JSON.stringify(pair));
  return [
    textAt(object, 'apiVersion'),
    `${textAt(metadata, 'namespace')}/${textAt(metadata, 'name')}`,
    // Controllers write the status of some samples and of CRDs, at their own pace.
    OWN_LABEL in objectAt(metadata, 'labels')
      ? ''
      : subject.nameOf(textAt(metadata, 'resourceVersion')),
    ...labels.sort(),
    ...(textAt(metadata, 'name') === '' ? Object.keys(objectAt(metadata, 'annotations')) : []),
  ].join(' ');
}

function statusLine(subject: Subject, status: Json | undefined): string {
  const message = textAt(status, 'message')
    // A server's current revision, and the one at which its cache began, depend on its own writes.
    .replace(/(?<=, current: )\d+|(?<=^too old resource version: \d+ \()\d+/, 'N')
    .replace(/(?<=resource version: )\d+/, (revision) => subject.nameOf(revision));
  const causes = objectsAt(status, 'details', 'causes').map((cause) => textAt(cause, 'reason'));
  const code = JSON.stringify(valueAt(status, 'code'));
  return `${code} ${textAt(status, 'reason')} [${causes.join()}] ${message}`;
}

/**
 * Whether kube-apiserver pages this list wrongly. With `metadata.namespace=x` across namespaces, it
 * writes a token relative to that namespace, and reads it relative to all of them. So its later
 * pages repeat or skip objects, and only the first is compared.
 */
export function hasBrokenPages(read: Read): boolean {
  const selectsNamespace = /(^|,)metadata\.namespace=/.test(
    parameterOf(read, 'fieldSelector') ?? '',
  );
  return selectsNamespace && !read.path.includes('/namespaces/');
}

/** Sends a list, and follows its `continue` tokens. They are opaque, so their text may differ. */
export async function listOutcome(subject: Subject, read: Read): Promise<Outcome> {
  const lines: string[] = [];
  const kept = read.parameters.filter(([name]) => !/^(resourceVersion|continue)/.test(name));
  let warnings = '';
  let next = read;
  for (let page = 0; page < PAGES_MAX; page++) {
    const response = await subject.connection.send(subject.urlOf(next));
    const body = JSON.parse(response.text) as Json;
    warnings ||= response.warnings;
    if (response.code !== 200) {
      return { lines: [...lines, `${response.code}: ${statusLine(subject, body)}`], warnings };
    }
    const token = textAt(body, 'metadata', 'continue');
    const revision = subject.nameOf(textAt(body, 'metadata', 'resourceVersion'));
    const remaining = JSON.stringify(valueAt(body, 'metadata', 'remainingItemCount') ?? null);
    lines.push(
      `200: ${textAt(body, 'kind')} at ${revision}, remaining ${remaining}${token && ', continues'}`,
    );
    lines.push(...objectsAt(body, 'items').map((item) => objectLine(subject, item)));
    if (token === '' || hasBrokenPages(read)) break;
    next = { path: read.path, parameters: [...kept, ['continue', token]] };
  }
  return { lines, warnings };
}

/**
 * Whether kube-apiserver may send a bookmark at any time. Its watch cache sends them from a timer
 * with jitter. Events have no watch cache, so there every bookmark is compared.
 */
function hasTimedBookmarks(read: Read): boolean {
  const isAllowed = !/^(0|false)$/i.test(parameterOf(read, 'allowWatchBookmarks') ?? 'false');
  return isAllowed && !read.path.endsWith('/events');
}

/** What a watch has delivered so far. */
export function watchOutcome(subject: Subject, read: Read, stream: Stream): Outcome {
  const { code, text, warnings, hasEnded } = stream;
  // A timeout that has passed races with everything that kube-apiserver does after validation.
  const isCutOff = Number(parameterOf(read, 'timeoutSeconds')) < 0;
  if (isCutOff && hasEnded && (code === 200 || text.includes('context deadline exceeded'))) {
    return { lines: ['200:', 'ended'], warnings };
  }
  if (code !== 200) {
    const status = hasEnded ? statusLine(subject, JSON.parse(text) as Json) : '';
    return { lines: [`${code}: ${status}`], warnings };
  }
  const events = text
    .split('\n')
    .slice(0, -1)
    .flatMap((line) => {
      const event = JSON.parse(line) as Json;
      const type = textAt(event, 'type');
      const isTimed = type === 'BOOKMARK' && !line.includes('initial-events-end');
      if (isTimed && hasTimedBookmarks(read)) return [];
      const show = type === 'ERROR' ? statusLine : objectLine;
      return `${type} ${show(subject, valueAt(event, 'object'))}`;
    });
  return { lines: ['200:', ...events, hasEnded ? 'ended' : 'open'], warnings };
}
