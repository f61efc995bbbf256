/** DeviceTaintRules (k8s: registry/resource/devicetaintrule). */
import { objectAt, textAt, valueAt } from '../../../../machinery/fields';
import type { GatedKind } from '../../builtin-kind';
import { column, printer, since } from '../../printers/columns';
import { always } from '../../validation/change';
import { all, fields, maxItems, optional } from '../../validation/check';
import { conditions } from '../../validation/conditions';
import { dnsLabel } from '../../validation/formats';
import { driverName } from '../../validation/volumes';
import { deviceTaint } from './device';
import { poolName } from './device-fields';

const deviceSelector = fields({
  driver: optional(driverName),
  pool: optional(poolName),
  device: dnsLabel,
});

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
  printer: printer(
    ['Key', 'Value', 'Effect', 'TimeAdded'].map((name) => column(name)),
    ({ spec }, nowMs) => [
      ...['key', 'value', 'effect'].map((name) => textAt(spec, 'taint', name)),
      since(valueAt(spec, 'taint', 'timeAdded'), nowMs),
    ],
  ),
});
