/** Volume sources that pods and PersistentVolumes share, and those of the latter alone. */
import {
  forbiddenField,
  invalidField,
  requiredField,
  unsupportedField,
} from '../../../machinery/field-error';
import { isTrueAt, textAt, valueAt } from '../../../machinery/fields';
import { isJsonObject } from '../../../machinery/json';
import { dnsSubdomainProblems } from '../../../machinery/name-validation';
import type { Json } from '../../../machinery/object';
import {
  all,
  between,
  eachEntry,
  fieldAt,
  fields,
  invalidIfSet,
  isUnset,
  maxBytes,
  misplaced,
  object,
  oneOf,
  optional,
  present,
  required,
  requiredPointer,
  text,
  textThat,
  untilError,
  when,
  type Check,
} from './check';
import { dnsLabel, dnsSubdomain, pathWithoutBacksteps } from './formats';
import type { OlderCause } from './older-causes';

/** The name of a CSI or DRA driver, in any case. */
export const driverName = required(
  all(
    maxBytes(63),
    text((name) => dnsSubdomainProblems(name.toLowerCase())),
  ),
);

/** Older versions report an empty {@link driverName} as malformed too. */
export const emptyDriverName: OlderCause = {
  before: 'EmptyDriverNameOnlyRequired',
  error: /((?<!flexVolume)\.driver|\.attacher|\.drivers\[\d+\]\.name): Required/,
  was: (error) => [error, ...text(dnsSubdomainProblems)('', error.field)],
};

const partition = present(between(1, 255));
const lun = between(0, 255);
const namedSecret = fields({ name: required() });

const iscsiName =
  /^(iqn\.\d{4}-\d{2}\.[A-Za-z0-9.-]+:[^,;*&$|\s]+|eui.[A-Za-z0-9]{16}|naa.[A-Za-z0-9]{32})$/;

function iscsi(unknownFormat: string): Check {
  const name = untilError(
    textThat((value) => /^(iqn|eui|naa)/.test(value), unknownFormat),
    textThat((value) => iscsiName.test(value), 'must be valid format'),
  );
  return all(
    fields({ targetPortal: required(), iqn: required(name), lun }),
    when(
      (source) => isTrueAt(source, 'chapAuthDiscovery') || isTrueAt(source, 'chapAuthSession'),
      fields({ secretRef: required() }),
    ),
    misplaced('initiatorName', name, 'initiatorname'),
  );
}

/** With an initiator, the volume's name and its portal make up the name of an iSCSI interface. */
export function iscsiInterfaceProblems(
  volumeName: string,
  source: Json | undefined,
): readonly string[] {
  if (valueAt(source, 'initiatorName') === undefined) return [];
  if (Buffer.byteLength(`${volumeName}:${textAt(source, 'targetPortal')}`) <= 64) return [];
  return [
    'Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if ' +
      'iscsi.initiatorName is specified.',
  ];
}

const fibreChannel = all(
  when(
    ({ wwids }) => isUnset(wwids),
    fields({
      targetWWNs: required(undefined, 'must specify either targetWWNs or wwids, but not both'),
    }),
  ),
  when(
    ({ wwids }) => !isUnset(wwids),
    fields({
      targetWWNs: invalidIfSet('targetWWNs and wwids can not be specified simultaneously'),
    }),
  ),
  when(
    ({ targetWWNs }) => !isUnset(targetWWNs),
    fields({ lun: all(requiredPointer('lun is required if targetWWNs is specified'), lun) }),
  ),
);

const flocker = all(
  object(({ datasetName, datasetUUID }, at) => {
    if (isUnset(datasetName) !== isUnset(datasetUUID)) return [];
    if (isUnset(datasetName))
      return [requiredField(at, 'one of datasetName and datasetUUID is required')];
    const detail = 'datasetName and datasetUUID can not be specified simultaneously';
    return [invalidField(at, 'resource', detail)];
  }),
  fields({ datasetName: textThat((name) => !name.includes('/'), "must not contain '/'") }),
);

const registryRule = 'must be a host:port pair or multiple pairs separated by commas';
const hostAndPort = /^(\[[^[\]]*\]|[^[\]:]*):[^[\]:]*$/;

const quobyteTenant: Check = (value, at) =>
  textAt(value).length > 64
    ? [requiredField(at, 'must be a UUID and may not exceed a length of 64 characters')]
    : [];

const quobyte = all(
  untilError(
    fields({ registry: required(undefined, registryRule) }),
    fields({ tenant: quobyteTenant }),
    fields({
      registry: textThat(
        (list) => list.split(',').every((pair) => hostAndPort.test(pair)),
        registryRule,
      ),
    }),
  ),
  fields({ volume: required() }),
);

const flexOptions = eachEntry((key, _, at) =>
  /^([^/]*\.)?(kubernetes|k8s)\.io(\/|$)/i.test(key)
    ? [invalidField(at, key, 'kubernetes.io and k8s.io namespaces are reserved')]
    : [],
);

const managedDiskUri =
  '/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}';
const blobDiskUri = 'https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd';

const azureDisk = all(
  fields({
    diskName: required(),
    diskURI: required(),
    cachingMode: oneOf('None', 'ReadOnly', 'ReadWrite'),
    kind: oneOf('Dedicated', 'Managed', 'Shared'),
  }),
  object((disk, at) => {
    const uri = textAt(disk, 'diskURI');
    const form = disk['kind'] === 'Managed' ? managedDiskUri : blobDiskUri;
    const prefix = form.slice(0, form.indexOf('{'));
    return uri.startsWith(prefix) ? [] : [unsupportedField(`${at}.diskURI`, uri, [form])];
  }),
);

/** The sources that pods and PersistentVolumes share, with the rules that hold in a pod. */
export const commonSources = {
  hostPath: untilError(
    fields({ path: required() }),
    fields({
      path: pathWithoutBacksteps,
      type: oneOf(
        '',
        'BlockDevice',
        'CharDevice',
        'Directory',
        'DirectoryOrCreate',
        'File',
        'FileOrCreate',
        'Socket',
      ),
    }),
  ),
  gcePersistentDisk: fields({ pdName: required(), partition }),
  awsElasticBlockStore: fields({ volumeID: required(), partition }),
  glusterfs: fields({ endpoints: required(), path: required() }),
  flocker,
  nfs: fields({
    server: required(),
    path: all(
      required(),
      textThat((path) => path.startsWith('/'), 'must be an absolute path'),
    ),
  }),
  rbd: fields({ monitors: required(), image: required() }),
  quobyte,
  cephfs: fields({ monitors: required() }),
  iscsi: iscsi('must be valid format starting with iqn, eui, or naa'),
  cinder: fields({ volumeID: required(), secretRef: namedSecret }),
  fc: fibreChannel,
  flexVolume: fields({ driver: required(), options: flexOptions }),
  azureFile: fields({ secretName: required(), shareName: required() }),
  vsphereVolume: fields({ volumePath: required() }),
  photonPersistentDisk: fields({ pdID: required() }),
  portworxVolume: fields({ volumeID: required() }),
  azureDisk,
  scaleIO: fields({ gateway: required(), system: required(), volumeName: required() }),
  storageos: fields({
    volumeName: required(dnsLabel),
    volumeNamespace: dnsLabel,
    secretRef: namedSecret,
  }),
} satisfies Record<string, Check>;

const secretReference = fields({ name: required(dnsSubdomain), namespace: required(dnsLabel) });
const secretNamespace = fields({ secretRef: fields({ namespace: required() }) });
const endpointsNamespace = untilError(
  textThat(
    (name) => name !== '',
    'if the endpointnamespace is set, it must be a valid namespace name',
  ),
  dnsLabel,
);

/** Sources of persistent volumes. */
export const persistentSources: Readonly<Record<string, Check>> = {
  ...commonSources,
  glusterfs: all(commonSources.glusterfs, fields({ endpointsNamespace })),
  iscsi: all(iscsi('must be valid format'), fields({ secretRef: namedSecret })),
  cinder: all(commonSources.cinder, secretNamespace),
  azureFile: all(commonSources.azureFile, fields({ secretNamespace: optional(required()) })),
  storageos: all(commonSources.storageos, secretNamespace),
  local: fields({ path: required(pathWithoutBacksteps) }),
  csi: fields({
    driver: driverName,
    volumeHandle: required(),
    controllerPublishSecretRef: secretReference,
    controllerExpandSecretRef: secretReference,
    nodePublishSecretRef: secretReference,
    nodeExpandSecretRef: secretReference,
  }),
};

/** Kubernetes' spelling of these sources in the error for a second source. */
const surplusNames: Readonly<Record<string, string>> = {
  cephfs: 'cephFS',
  downwardAPI: 'downwarAPI',
};

/** Exactly one source, and a valid one. Of several, the first in `sources` counts. */
export function oneSource(sources: Readonly<Record<string, Check>>): Check {
  const order = Object.keys(sources);
  return object((volume, at) => {
    const [first, ...others] = Object.keys(volume)
      .filter((name) => order.includes(name) && isJsonObject(volume[name]))
      .sort((a, b) => order.indexOf(a) - order.indexOf(b));
    if (first === undefined) return [requiredField(at, 'must specify a volume type')];
    const path = fieldAt(at, first === 'gcePersistentDisk' ? 'persistentDisk' : first);
    const detail = 'may not specify more than 1 volume type';
    return [
      ...(sources[first]?.(volume[first], path) ?? []),
      ...others.map((name) => forbiddenField(fieldAt(at, surplusNames[name] ?? name), detail)),
    ];
  });
}
