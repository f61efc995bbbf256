/**
 * What the server itself writes into objects of some kinds before they are validated and stored
 * (K42, K46). k8s: PrepareForCreate and PrepareForUpdate in pkg/registry/…/strategy.go.
 */
import {
  isTrueAt,
  objectAt,
  objectsAt,
  textAt,
  textsAt,
  valueAt,
  withoutFields,
} from '../../machinery/fields';
import { isJsonObject } from '../../machinery/json';
import type { KubernetesObject } from '../../machinery/object';
import type { Strategy, StrategyContext } from '../strategy';
import { inFieldOrder } from './defaults';
import { updatedService } from './networking/service/update';

type PrepareNew = Strategy['prepareForCreate'];
type PrepareUpdate = Strategy['prepareForUpdate'];

/** `stringData` is a way to write `data`: it is stored encoded and never returned. */
export function mergeStringData(secret: KubernetesObject): KubernetesObject {
  const { stringData, ...rest } = secret;
  if (!isJsonObject(stringData)) return rest;
  const encoded = Object.entries(stringData).flatMap(([key, value]) =>
    typeof value === 'string'
      ? [[key, Buffer.from(value, 'utf8').toString('base64')] as const]
      : [],
  );
  const data = { ...objectAt(rest, 'data'), ...Object.fromEntries(encoded) };
  return inFieldOrder({ ...rest, data });
}

/** Who asks for a certificate is not for the client to say. */
function nameRequester(request: KubernetesObject, { user }: StrategyContext): KubernetesObject {
  const spec = withoutFields(objectAt(request, 'spec'), 'username', 'uid', 'groups', 'extra');
  const extra = Object.entries(user.extra);
  return inFieldOrder({
    ...request,
    spec: {
      ...spec,
      username: user.name,
      ...(user.uid === '' ? {} : { uid: user.uid }),
      ...(user.groups.length === 0 ? {} : { groups: user.groups }),
      ...(extra.length === 0 ? {} : { extra: Object.fromEntries(extra) }),
    },
  });
}

const keepSpec: PrepareUpdate = (object, old) => {
  const spec = valueAt(old, 'spec');
  return spec === undefined ? object : { ...object, spec };
};

/** The version in which objects are stored from now on; those of before may still be there. */
function recordStoredVersion(definition: KubernetesObject): KubernetesObject {
  const stored = objectsAt(definition, 'spec', 'versions')
    .filter((version) => isTrueAt(version, 'storage'))
    .map((version) => textAt(version, 'name'));
  const status = objectAt(definition, 'status');
  const known = textsAt(status, 'storedVersions');
  const storedVersions = [...known, ...stored.filter((version) => !known.includes(version))];
  return inFieldOrder({ ...definition, status: { ...status, storedVersions } });
}

/** What this server answers itself is always there (k8s: NewLocalAvailableAPIServiceCondition). */
function availableIfLocal(service: KubernetesObject, { now }: StrategyContext): KubernetesObject {
  if (valueAt(service, 'spec', 'service') !== undefined) return service;
  const condition = {
    lastTransitionTime: now,
    message: 'Local APIServices are always available',
    reason: 'Local',
    status: 'True',
    type: 'Available',
  };
  return inFieldOrder({ ...service, status: { conditions: [condition] } });
}

/** Of new objects, by resource. */
export const preparedNew: Readonly<Record<string, PrepareNew>> = {
  apiservices: availableIfLocal,
  certificatesigningrequests: nameRequester,
  customresourcedefinitions: recordStoredVersion,
};

/** Of changed objects, by resource. */
export const preparedUpdates: Readonly<Record<string, PrepareUpdate>> = {
  certificatesigningrequests: keepSpec,
  customresourcedefinitions: recordStoredVersion,
  services: (service, old) => inFieldOrder(updatedService(service, old)),
};
