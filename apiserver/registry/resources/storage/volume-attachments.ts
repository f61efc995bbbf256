/** VolumeAttachments (k8s: storage/validation). */
import { forbiddenField, requiredField } from '../../../machinery/field-error';
import type { KindRules } from '../kind-rules';
import { immutable } from '../validation/change';
import {
  all,
  between,
  fields,
  forbidden,
  maxBytes,
  object,
  optional,
  orEmpty,
  required,
  requiredPointer,
  untilError,
  type Check,
} from '../validation/check';
import { accessModes } from '../validation/claims';
import { dnsSubdomain } from '../validation/formats';
import { driverName, oneSource, persistentSources } from '../validation/volumes';
import { boundedMap } from './classes';

const INLINE = 'in the context of inline volumes';
const notInline = forbidden(`may not be specified ${INLINE}`);

function only(allowed: string, detail: string): Check {
  return optional((value, at) =>
    value === allowed ? [] : [forbiddenField(at, `${detail} ${INLINE}`)],
  );
}

const inlineVolumeSpec = all(
  fields({
    claimRef: notInline,
    capacity: notInline,
    csi: requiredPointer(`has to be specified ${INLINE}`),
    accessModes: required(accessModes),
    persistentVolumeReclaimPolicy: only('Retain', 'may only be Retain'),
    nodeAffinity: notInline,
    storageClassName: notInline,
    volumeMode: only('Filesystem', 'may not specify volumeMode other than Filesystem'),
  }),
  oneSource(persistentSources),
);

const exactlyOneSource = object((source, at) => {
  const detail = 'must specify exactly one of inlineVolumeSpec and persistentVolumeName';
  const isInline = source['inlineVolumeSpec'] !== undefined;
  if (isInline !== (source['persistentVolumeName'] !== undefined)) return [];
  return [isInline ? forbiddenField(at, detail) : requiredField(at, detail)];
});

const source = untilError(
  exactlyOneSource,
  fields({
    persistentVolumeName: optional(
      all(required(undefined, 'must specify non empty persistentVolumeName'), dnsSubdomain),
    ),
    inlineVolumeSpec,
  }),
);

const volumeError = fields({ message: maxBytes(1024), errorCode: between(0, 2 ** 31 - 1) });

/** A VolumeAttachment starts detached, and its spec is immutable. */
export const volumeAttachmentRules: KindRules = {
  initialStatus: () => ({ attached: false }),
  check: fields({
    spec: fields({ attacher: driverName, source, nodeName: orEmpty(dnsSubdomain) }),
  }),
  change: immutable('spec'),
  checkStatus: fields({
    status: fields({
      attachmentMetadata: boundedMap,
      attachError: volumeError,
      detachError: volumeError,
    }),
  }),
  statusKeepsMetadata: true,
};
