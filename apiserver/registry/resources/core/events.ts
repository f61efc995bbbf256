/** Events. Both groups validate core's form; events.k8s.io adds rules (k8s: core/validation). */
import { invalidField } from '../../../machinery/field-error';
import { pathField, type SelectableField } from '../../../machinery/field-selector';
import { numberAt, textAt } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import type { Json, JsonObject } from '../../../machinery/object';
import type { BuiltinKind } from '../builtin-kind';
import {
  allChanges,
  always,
  immutable,
  immutableValue,
  onChange,
  onCreate,
  validations,
} from '../validation/change';
import {
  all,
  fields,
  isUnset,
  misplaced,
  object,
  orEmpty,
  required,
  when,
  type Check,
} from '../validation/check';
import { qualifiedName } from '../validation/formats';
import { eventFromCore, eventToCore } from './event-conversion';
import { eventPrinter } from './event-printer';

/** Rejects a value that fails `isValid`. As in Kubernetes, the message does not show it. */
function unless(isValid: (value: Json | undefined) => boolean, detail: string): Check {
  return (value, at) => (isValid(value) ? [] : [invalidField(at, '', detail)]);
}

function maxLength(most: number): Check {
  return unless(
    (value) => Buffer.byteLength(textAt(value)) <= most,
    `can have at most ${most} characters`,
  );
}

const hasEventTime = (event: JsonObject): boolean => event['eventTime'] !== undefined;

/** An event is in its object's namespace; for a cluster-scoped object, in `default`. */
const namespaceMatch = object((event) => {
  const namespace = textAt(event, 'metadata', 'namespace');
  const involved = textAt(event, 'involvedObject', 'namespace');
  const fallbacks = hasEventTime(event) ? ['default', 'kube-system'] : ['default'];
  const isMatch =
    involved === '' ? fallbacks.includes(namespace) : hasEventTime(event) || involved === namespace;
  return isMatch
    ? []
    : [invalidField('involvedObject.namespace', involved, 'does not match event.namespace')];
});

function commonCheck(reporterField: string): Check {
  const shortText = required(maxLength(128));
  return all(
    namespaceMatch,
    when(
      hasEventTime,
      misplaced('reportingComponent', all(required(), orEmpty(qualifiedName)), reporterField),
      fields({
        reportingInstance: shortText,
        action: shortText,
        reason: shortText,
        message: maxLength(1024),
      }),
    ),
  );
}

const INDEXED_PARTS = ['kind', 'namespace', 'name', 'uid'];
const REFERENCE_PARTS = [...INDEXED_PARTS, 'apiVersion', 'resourceVersion', 'fieldPath'];

/** The component, or for a newer event the reporting controller. */
const sourceField: SelectableField = {
  name: 'source',
  isIndexed: false,
  valueOf: (event) => textAt(event, 'source', 'component') || textAt(event, 'reportingComponent'),
};

const common: Omit<BuiltinKind, 'group'> = {
  kind: 'Event',
  shortNames: ['ev'],
  storedAs: { group: '', version: 'v1' },
  otherVersions: [
    { apiVersion: 'events.k8s.io/v1', toStored: eventToCore, fromStored: eventFromCore },
  ],
  allowCreateOnUpdate: true,
  // k8s: --event-ttl
  ttlSeconds: 3600,
  garbageCollection: 'unsupported',
  printer: eventPrinter,
};

/** Events of core/v1, which take any name and finalizer. */
export const coreEventKind: BuiltinKind = {
  ...common,
  group: '',
  nameRule: 'pathSegment',
  requiresQualifiedFinalizers: false,
  validate: always(commonCheck('reportingComponent')),
  selectableFields: [
    ...REFERENCE_PARTS.map((part) =>
      pathField(`involvedObject.${part}`, { isIndexed: INDEXED_PARTS.includes(part) }),
    ),
    pathField('reason'),
    pathField('reportingComponent'),
    sourceField,
    pathField('type'),
  ],
};

const series = fields({
  count: unless((count) => (numberAt(count) ?? 0) >= 2, 'should be at least 2'),
  lastObservedTime: required(),
});

const deprecated = unless((value) => isUnset(value) || sameJson(value, {}), 'needs to be unset');

/** Events of events.k8s.io/v1, of which only the series may change. */
export const eventKind: BuiltinKind = {
  ...common,
  group: 'events.k8s.io',
  validate: validations(
    always(commonCheck('reportingController'), fields({ series })),
    onCreate(
      fields({
        eventTime: required(),
        type: (value, at) =>
          value === 'Normal' || value === 'Warning'
            ? []
            : [invalidField(at, '', `has invalid value: ${textAt(value)}`)],
        firstTimestamp: deprecated,
        lastTimestamp: deprecated,
        count: deprecated,
        source: deprecated,
      }),
    ),
  ),
  validateUpdate: allChanges(
    immutable(
      'involvedObject',
      'reason',
      'message',
      'source',
      'firstTimestamp',
      'lastTimestamp',
      'count',
      'type',
      'eventTime',
      'action',
      'related',
    ),
    onChange('reportingComponent', immutableValue, 'reportingController'),
    immutable('reportingInstance'),
  ),
  // The selectors have this group's names, and read the stored form.
  selectableFields: [
    ...REFERENCE_PARTS.map((part) =>
      pathField(`regarding.${part}`, { path: `involvedObject.${part}` }),
    ),
    pathField('reportingController', { path: 'reportingComponent' }),
    pathField('reason'),
    pathField('type'),
  ],
};
