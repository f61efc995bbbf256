/** `resourceclaims/status` (k8s: resource/validation, registry/resource/resourceclaim). */
import type { FeatureGates } from '../../../../features';
import { forbiddenField, invalidField } from '../../../../machinery/field-error';
import { listAt, objectAt, textAt, valueAt } from '../../../../machinery/fields';
import { canonicalJson } from '../../../../machinery/json';
import type { Json, KubernetesObject } from '../../../../machinery/object';
import { isMarkedDeleted, withIdentityOf } from '../../../object-meta';
import { canonicalIp, familyOf } from '../../validation/addresses';
import { immutable } from '../../validation/change';
import {
  all,
  fields,
  forbidden,
  maxBytes,
  maxItems,
  object,
  oneOf,
  optional,
  required,
  text,
  textThat,
  type FieldErrors,
} from '../../validation/check';
import { conditions } from '../../validation/conditions';
import { dnsLabel } from '../../validation/formats';
import { nodeSelector } from '../../validation/scheduling';
import { driverName } from '../../validation/volumes';
import { CLAIM_ITEMS_MAX, requestReference } from './claim-spec';
import {
  bindingConditions,
  boundedList,
  boundedSet,
  capacityAmounts,
  deviceConfiguration,
  driverData,
  keyedBy,
  poolName,
  skippedOperations,
} from './device-fields';

function deviceId(device: Json): string {
  return ['driver', 'pool', 'device', 'shareID']
    .map((field) => textAt(device, field))
    .join(' ')
    .trimEnd();
}

function allocatedDevices(claim: KubernetesObject): ReadonlySet<string> {
  return new Set(listAt(claim, 'status', 'allocation', 'devices', 'results').map(deviceId));
}

/** Writes the status alone, without that of devices which this write deallocates. */
export function prepareClaimStatus(
  claim: KubernetesObject,
  old: KubernetesObject,
): KubernetesObject {
  const allocated = allocatedDevices(claim);
  const before = allocatedDevices(old);
  const { devices: sent, ...status } = objectAt(claim, 'status');
  const devices = listAt(sent).filter(
    (device) => allocated.has(deviceId(device)) || !before.has(deviceId(device)),
  );
  return {
    ...withIdentityOf(old, claim),
    status: devices.length === 0 ? status : { ...status, devices },
  };
}

const identity = fields({
  driver: driverName,
  pool: poolName,
  device: dnsLabel,
  shareID: textThat(
    (uid) => /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(uid),
    'uid must be in RFC 4122 normalized form, `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with ' +
      'lowercase hexadecimal characters',
  ),
});

const interfaceAddress = text((value) => {
  const [, address = '', length = ''] = /^(.*)\/(\d+)$/.exec(value) ?? [];
  const ip = canonicalIp(address);
  const bits = Number(length);
  if (ip === undefined || bits > (address.includes(':') ? 128 : 32)) {
    return ['must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)'];
  }
  const isMapped = familyOf(ip) === 'IPv4' && bits > 32;
  const canonical = `${ip}/${isMapped ? bits - 96 : bits}`;
  return value === canonical ? [] : [`must be in canonical form ("${canonical}")`];
});

const deviceState = fields({
  conditions: all(maxItems(8), conditions),
  data: optional(driverData),
  networkData: fields({
    interfaceName: maxBytes(256),
    hardwareAddress: maxBytes(128),
    ips: boundedSet(16, interfaceAddress),
  }),
});

const consumers = boundedSet(
  256,
  fields({ resource: required(), name: required(), uid: required() }),
  keyedBy('uid'),
);

/** Errors of a write through `/status`. */
export function resourceClaimStatusErrors(
  gates: FeatureGates,
  claim: KubernetesObject,
  old: KubernetesObject,
): FieldErrors {
  const allocated = allocatedDevices(claim);
  const isAllocated = object((device, at) =>
    allocated.has(deviceId(device))
      ? []
      : [invalidField(at, deviceId(device), 'must be an allocated device in the claim')],
  );
  const devices = boundedSet(Infinity, all(identity, isAllocated, deviceState), deviceId);
  return [
    ...fields({ reservedFor: consumers, devices })(claim['status'], 'status'),
    ...reservationErrors(claim, old),
    ...allocationErrors(gates, claim, old),
  ];
}

function reservationErrors(claim: KubernetesObject, old: KubernetesObject): FieldErrors {
  const at = 'status.reservedFor';
  const reservations = listAt(claim, 'status', 'reservedFor');
  if (valueAt(claim, 'status', 'allocation') === undefined) {
    return forbidden('may not be specified when `allocated` is not set')(reservations, at);
  }
  if (!isMarkedDeleted(claim)) return [];
  const known = new Set(listAt(old, 'status', 'reservedFor').map(canonicalJson));
  if (reservations.every((consumer) => known.has(canonicalJson(consumer)))) return [];
  const detail =
    'new entries may not be added while `deallocationRequested` or `deletionTimestamp` are set';
  return [forbiddenField(at, detail)];
}

/** An allocation can be set and removed, but not changed. */
function allocationErrors(
  gates: FeatureGates,
  claim: KubernetesObject,
  old: KubernetesObject,
): FieldErrors {
  const at = 'status.allocation';
  const allocation = valueAt(claim, 'status', 'allocation');
  if (allocation === undefined) return [];
  if (valueAt(old, 'status', 'allocation') !== undefined) return immutable(at)(claim, old);
  const request = requestReference(valueAt(claim, 'spec', 'devices'));
  const origin = fields({
    source: required(oneOf('FromClaim', 'FromClass')),
    requests: boundedSet(CLAIM_ITEMS_MAX, request),
  });
  const usage = fields({
    skipNodeOperations: skippedOperations,
    consumedCapacity: capacityAmounts(gates),
  });
  const devices = fields({
    results: boundedList(
      CLAIM_ITEMS_MAX,
      all(fields({ request }), identity, bindingConditions, usage),
    ),
    config: boundedList(2 * CLAIM_ITEMS_MAX, all(origin, deviceConfiguration)),
  });
  return fields({ devices, nodeSelector })(allocation, at);
}
