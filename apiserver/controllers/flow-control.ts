/**
 * Maintains the configuration of API Priority and Fairness (K71): sets the condition Dangling of
 * each FlowSchema, and restores the default objects. A key is the name of a FlowSchema, or one of
 * the two below, which no object can have.
 */
import { objectsFor } from '../features';
import { objectsAt, textAt, valueAt } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { formatTime } from '../machinery/time';
import {
  AUTO_UPDATE_ANNOTATION,
  BOOTSTRAP_FLOW_SCHEMAS,
  BOOTSTRAP_PRIORITY_LEVELS,
  hasSpecOf,
  isMandatory,
} from '../registry';
import type { BuiltinTypes } from '../schema';
import {
  kindOf,
  watch,
  type Client,
  type Controller,
  type ControllerContext,
  type Lister,
  type StoredObject,
} from './framework';

type Stored = StoredObject & KubernetesObject;
type Write = () => Promise<unknown>;

const API = 'flowcontrol.apiserver.k8s.io/v1';
const SCHEMAS = kindOf<Stored>(API, 'FlowSchema', 'flowschemas');
const LEVELS = kindOf<Stored>(API, 'PriorityLevelConfiguration', 'prioritylevelconfigurations');

const CHECK = '/check';
const RESTORE = '/restore';
/** Kubernetes restores once a minute, so a client can replace an object in two steps. */
const RESTORE_AFTER_MS = 60_000;
const STATUS_MANAGER = 'api-priority-and-fairness-config-consumer-v1';

export function flowControl(
  { client, lister, queue, clock }: ControllerContext,
  { types }: { readonly types: BuiltinTypes },
): Controller {
  const schemas = lister(SCHEMAS);
  const levels = lister(LEVELS);
  const naming = schemas.index('level', (schema) => [levelNameOf(schema)]);
  const wanted = objectsFor(types.gates, BOOTSTRAP_FLOW_SCHEMAS);
  const corrections = (): readonly Write[] => [
    ...BOOTSTRAP_PRIORITY_LEVELS.flatMap((level) => restoring(client, levels, level)),
    ...BOOTSTRAP_FLOW_SCHEMAS.flatMap((schema) =>
      (wanted.includes(schema) ? restoring : retiring)(client, schemas, schema),
    ),
  ];
  return {
    watches: [
      watch(SCHEMAS, ({ metadata }) => [CHECK, metadata.name]),
      watch(LEVELS, ({ metadata }) => [
        CHECK,
        ...naming(metadata.name).map((schema) => schema.metadata.name),
      ]),
    ],
    async reconcile(key) {
      if (key === CHECK && corrections().length > 0) queue.addAfter(RESTORE, RESTORE_AFTER_MS);
      if (key === RESTORE) await Promise.all(corrections().map((write) => write()));
      const schema = schemas.get(key);
      if (schema === undefined) return;
      const condition = danglingCondition(schema, levels);
      const isSet = objectsAt(schema, 'status', 'conditions').some((each) =>
        Object.entries(condition).every(([name, value]) => each[name] === value),
      );
      if (isSet) return;
      const conditions = [{ ...condition, lastTransitionTime: formatTime(clock.wallMs()) }];
      const target = {
        type: 'apply',
        subresource: 'status',
        fieldManager: STATUS_MANAGER,
      } as const;
      await client.patch(
        SCHEMAS,
        schema,
        { apiVersion: API, kind: SCHEMAS.kind, metadata: { name: key }, status: { conditions } },
        target,
      );
    },
  };
}

function levelNameOf(schema: Stored): string {
  return textAt(schema, 'spec', 'priorityLevelConfiguration', 'name');
}

function danglingCondition(schema: Stored, levels: Lister<Stored>): JsonObject {
  const name = levelNameOf(schema);
  const start = `This FlowSchema references the PriorityLevelConfiguration object named "${name}"`;
  const [status, reason, end] =
    levels.get(name) === undefined
      ? ['True', 'NotFound', 'but there is no such object']
      : ['False', 'Found', 'and it exists'];
  return { type: 'Dangling', status, reason, message: `${start} ${end}` };
}

/** The annotation as Go reads a boolean; undefined if it is none. */
function autoUpdateOf({ metadata }: KubernetesObject): boolean | undefined {
  const text = metadata.annotations?.[AUTO_UPDATE_ANNOTATION] ?? '';
  if (/^(1|t|T|true|True|TRUE)$/.test(text)) return true;
  return /^(0|f|F|false|False|FALSE)$/.test(text) ? false : undefined;
}

/** The writes that restore a default object. Without the annotation, an edited spec is kept. */
function restoring(client: Client, stored: Lister<Stored>, wanted: KubernetesObject): Write[] {
  const found = stored.get(wanted.metadata.name ?? '');
  if (found === undefined) return [() => client.create(stored.kind, wanted)];
  const isOurs = isMandatory(wanted) || (autoUpdateOf(found) ?? found.metadata.generation === 1);
  const spec = valueAt(isOurs && !hasSpecOf(wanted, found) ? wanted : found, 'spec');
  if (autoUpdateOf(found) === isOurs && sameJson(spec, valueAt(found, 'spec'))) return [];
  const annotations = { ...found.metadata.annotations, [AUTO_UPDATE_ANNOTATION]: String(isOurs) };
  const metadata = { ...found.metadata, annotations };
  return [() => client.update(stored.kind, { ...found, metadata, spec })];
}

/** Deletes a default object of an earlier Kubernetes version. */
function retiring(client: Client, stored: Lister<Stored>, former: KubernetesObject): Write[] {
  const found = stored.get(former.metadata.name ?? '');
  if (found === undefined || autoUpdateOf(found) !== true) return [];
  const preconditions = { resourceVersion: found.metadata.resourceVersion };
  return [() => client.delete(stored.kind, found, { preconditions })];
}
