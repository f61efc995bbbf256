/** The kubelet's view of the Pod rules. */
import { CONFIG_MAPS, keyOf, type ConfigMap, type Lister } from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import { decodeRules, PodRules, RULES_CONFIG_MAP } from '../rules';

/** The key of the ConfigMap that holds the rules. */
export const RULES_KEY = keyOf({ metadata: RULES_CONFIG_MAP });

/** Returns the same object for the same rules. Without fault injection there are none. */
export class RuleSource {
  readonly #context: SimulationContext;
  readonly #configMaps: Lister<ConfigMap>;
  #resourceVersion: string | undefined;
  #rules = new PodRules();
  #lastRead: Promise<unknown> = Promise.resolve();
  #nextRead: Promise<PodRules> | undefined;

  constructor(context: SimulationContext) {
    this.#context = context;
    this.#configMaps = context.lister(CONFIG_MAPS);
  }

  cached(): PodRules {
    return this.#context.hasFaults ? this.#decode(this.#configMaps.get(RULES_KEY)) : this.#rules;
  }

  /**
   * Includes every rule that was added before the call, even if the lister lags. A read in progress
   * may be too old for that, so the calls that arrive during it share the next one.
   */
  current(): Promise<PodRules> {
    if (!this.#context.hasFaults) return Promise.resolve(this.#rules);
    this.#nextRead ??= this.#lastRead.then(() => {
      this.#nextRead = undefined;
      const read = this.#read();
      this.#lastRead = Promise.allSettled([read]);
      return read;
    });
    return this.#nextRead;
  }

  async #read(): Promise<PodRules> {
    return this.#decode(await this.#context.client.get(CONFIG_MAPS, RULES_KEY));
  }

  #decode(configMap: ConfigMap | undefined): PodRules {
    if (configMap?.metadata.resourceVersion === this.#resourceVersion) return this.#rules;
    const { rules, problems } = decodeRules(configMap);
    for (const problem of problems) {
      this.#context.logger.warn('invalid Pod rule', { configMap: RULES_KEY, problem });
    }
    this.#resourceVersion = configMap?.metadata.resourceVersion;
    this.#rules = new PodRules(rules.map(({ spec }) => spec));
    return this.#rules;
  }
}
