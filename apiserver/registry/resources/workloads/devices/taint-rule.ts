/** DeviceTaintRules (k8s: registry/resource/devicetaintrule). */
import { invalidField } from '../../../../machinery/field-error';
import { objectAt, textAt, valueAt } from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import type { GatedKind } from '../../builtin-kind';
import { column, printer, since } from '../../printers/columns';
import { always } from '../../validation/change';
import { all, fields, forbiddenIfSet, maxItems, optional, when } from '../../validation/check';
import { conditions } from '../../validation/conditions';
import { dnsLabel } from '../../validation/formats';
import { driverName } from '../../validation/volumes';
import { deviceTaint } from './device';
import { poolName } from './device-fields';

const besideAll = forbiddenIfSet('may not be set when all is set');

const deviceSelector = all(
  fields({
    driver: optional(driverName),
    pool: optional(poolName),
    device: dnsLabel,
    all: (value, at) =>
      value === false ? [invalidField(at, value, 'must not be equal to false')] : [],
  }),
  when(
    (selector) => selector['all'] !== undefined,
    fields({ driver: besideAll, pool: besideAll, device: besideAll }),
  ),
);

const EMPTY_SELECTOR =
  'spec.deviceSelector: an empty selector matches every device from every driver in the ' +
  'cluster; set `all: true` to make this explicit and silence this warning';

/** A taint is dated when it is added, and again when its effect changes. */
export const deviceTaintRuleKind: GatedKind = (gates) => ({
  group: 'resource.k8s.io',
  kind: 'DeviceTaintRule',
  returnsDeletedObject: true,
  generationFields: ['spec'],
  statusKeepsMetadata: true,
  prepare(rule, old, { now }) {
    const taint = objectAt(rule, 'spec', 'taint');
    const was = objectAt(old, 'spec', 'taint');
    const isStale = taint['effect'] !== was['effect'] && taint['timeAdded'] === was['timeAdded'];
    if (taint['timeAdded'] !== undefined && !isStale) return rule;
    return { ...rule, spec: { ...objectAt(rule, 'spec'), taint: { ...taint, timeAdded: now } } };
  },
  validate: always(fields({ spec: fields({ deviceSelector, taint: deviceTaint(gates) }) })),
  validateStatusUpdate: always(
    fields({ status: fields({ conditions: all(conditions, maxItems(8)) }) }),
  ),
  warnings: ({ spec }) =>
    gates.isEnabled('DRAEmptySelectorWarning') && sameJson(valueAt(spec, 'deviceSelector'), {})
      ? [EMPTY_SELECTOR]
      : [],
  printer: printer(
    ['Key', 'Value', 'Effect', 'TimeAdded'].map((name) => column(name)),
    ({ spec }, nowMs) => [
      ...['key', 'value', 'effect'].map((name) => textAt(spec, 'taint', name)),
      since(valueAt(spec, 'taint', 'timeAdded'), nowMs),
    ],
  ),
});
