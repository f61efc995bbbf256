/** Follows the stored FlowSchemas and PriorityLevelConfigurations, and classifies by them (K71). */
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { objectsFor, type FeatureGates } from '../../features';
import type { ApiServerLimits } from '../../limits';
import type { GroupResource, KubernetesObject } from '../../machinery/object';
import { BOOTSTRAP_FLOW_SCHEMAS, BOOTSTRAP_PRIORITY_LEVELS } from '../../registry';
import { followObjects, type ObjectSink, type Storage } from '../../storage';
import type { RequestContext } from '../request-context';
import { flowConfiguration, type FlowConfiguration, type FlowSchema } from './configuration';

export interface ClassifierParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: ApiServerLimits;
  readonly gates: FeatureGates;
  readonly storageOf: (resource: GroupResource) => Storage;
  readonly runBeside: (loop: (signal: AbortSignal) => Promise<void>) => void;
}

/** Finds a request's FlowSchema. Each default object applies until its stored copy is seen. */
export class Classifier {
  readonly #parts: ClassifierParts;
  readonly #onChange: (configuration: FlowConfiguration) => void;
  /** The levels and the schemas are keyed by name. */
  readonly #levels: Map<string, KubernetesObject>;
  readonly #schemas: Map<string, KubernetesObject>;
  /** Undefined after a change, until it is needed. */
  #configuration: FlowConfiguration | undefined;

  /** `onChange` gets each configuration before it is first used. */
  constructor(parts: ClassifierParts, onChange: (configuration: FlowConfiguration) => void) {
    this.#parts = parts;
    this.#onChange = onChange;
    this.#levels = byName(BOOTSTRAP_PRIORITY_LEVELS);
    this.#schemas = byName(objectsFor(parts.gates, BOOTSTRAP_FLOW_SCHEMAS));
  }

  get configuration(): FlowConfiguration {
    if (this.#configuration !== undefined) return this.#configuration;
    const objects = { levels: [...this.#levels.values()], schemas: [...this.#schemas.values()] };
    this.#configuration = flowConfiguration(objects, this.#parts.limits);
    this.#onChange(this.#configuration);
    return this.#configuration;
  }

  /** The first schema that matches a request. */
  classify({ user, info, request }: RequestContext): FlowSchema {
    const { schemas, catchAll } = this.configuration;
    // A rule for `/apis/*` covers `/apis/`, but not `/apis`.
    const hasSlash = info.kind === 'nonResource' && info.path !== '/' && request.path.endsWith('/');
    const asSent = hasSlash ? { ...info, path: `${info.path}/` } : info;
    return schemas.find(({ matches }) => matches(user, asSent)) ?? catchAll;
  }

  /** Watches both kinds while the server runs. */
  follow(): void {
    this.#follow('prioritylevelconfigurations', this.#levels);
    this.#follow('flowschemas', this.#schemas);
  }

  #follow(resource: string, objects: Map<string, KubernetesObject>): void {
    const parts = this.#parts;
    const storage = parts.storageOf({ group: 'flowcontrol.apiserver.k8s.io', resource });
    const sink: ObjectSink = (path, object) => {
      const name = path.slice(path.lastIndexOf('/') + 1);
      if (object === undefined) objects.delete(name);
      else objects.set(name, object);
      this.#configuration = undefined;
    };
    const filled = (): void => undefined;
    parts.runBeside((signal) => followObjects(parts, { storage, sink, filled }, signal));
  }
}

function byName(objects: readonly KubernetesObject[]): Map<string, KubernetesObject> {
  return new Map(objects.map((object) => [object.metadata.name ?? '', object]));
}
