/** VolumeAttachments (k8s: storage/validation). */
import { forbiddenField, requiredField } from '../../../machinery/field-error';
import { isTrueAt, textAt } from '../../../machinery/fields';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { gated } from '../gated-fields';
import { column, printer } from '../printers/columns';
import { always, immutable } from '../validation/change';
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
import { withOlderCauses } from '../validation/older-causes';
import { driverName, emptyDriverName, oneSource, persistentSources } from '../validation/volumes';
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

const source = (volumeName: Check): Check =>
  untilError(
    exactlyOneSource,
    fields({
      persistentVolumeName: optional(
        all(required(undefined, 'must specify non empty persistentVolumeName'), volumeName),
      ),
      inlineVolumeSpec,
    }),
  );

const specOf = (attacher: Check, volumeName: Check): Check =>
  fields({ attacher, source: source(volumeName), nodeName: orEmpty(dnsSubdomain) });
const spec = specOf(driverName, dnsSubdomain);
const specWithAnyNames = specOf(required(), all());

const emptyInlineDriver = { ...emptyDriverName, error: /\.driver: Required/ };

const volumeError = fields({ message: maxBytes(1024), errorCode: between(0, 2 ** 31 - 1) });

const attachmentPrinter = printer(
  [
    column('Attacher', 'string', { format: 'name' }),
    column('PV'),
    column('Node'),
    column('Attached', 'boolean'),
  ],
  (object) => [
    textAt(object, 'spec', 'attacher'),
    textAt(object, 'spec', 'source', 'persistentVolumeName'),
    textAt(object, 'spec', 'nodeName'),
    isTrueAt(object, 'status', 'attached'),
  ],
);

/** A VolumeAttachment starts detached, and its spec is immutable. */
export const volumeAttachmentKind: GatedKind = (gates) => ({
  group: 'storage.k8s.io',
  kind: 'VolumeAttachment',
  allowUnconditionalUpdate: false,
  returnsDeletedObject: true,
  initialStatus: () => ({ attached: false }),
  gatedFields: (['attachError', 'detachError'] as const).map((name) =>
    gated(
      'MutableCSINodeAllocatableCount',
      fill.inside('status', fill.inside(name, fill.without('errorCode'))),
    ),
  ),
  validate: (attachment, old) => {
    const checksNames = old === undefined || gates.isEnabled('DeclarativeClassValidation');
    const errors = (checksNames ? spec : specWithAnyNames)(attachment['spec'], 'spec');
    return withOlderCauses(gates, [checksNames ? emptyDriverName : emptyInlineDriver], errors);
  },
  validateUpdate: immutable('spec'),
  validateStatusUpdate: always(
    fields({
      status: fields({
        attachmentMetadata: boundedMap,
        attachError: volumeError,
        detachError: volumeError,
      }),
    }),
  ),
  statusKeepsMetadata: true,
  printer: attachmentPrinter,
});
