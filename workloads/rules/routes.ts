/** The routes under `/keelson/v1/pod-rules` and `/keelson/v1/nodes`. */
import {
  controlNotFound,
  type ControlRequest,
  type ControlRoute,
  type Loopback,
} from '../../apiserver/workbench-surface';
import {
  Client,
  CONFIG_MAPS,
  isPodTerminal,
  keyOf,
  NODES,
  PODS,
  type ConfigMap,
} from '../../apiserver/controllers';
import { badRequest, isApiError, quoted } from '../../apiserver/machinery/status';
import { FAILED_ANNOTATION, isSimulated, SIMULATED_LABEL } from '../simulated-node';
import { PodRules } from './pod-rules';
import { parsePodRule, type AddedPodRule, type PodRuleSpec, type PodRuleStatus } from './spec';
import { decodeRules, RULES_CONFIG_MAP } from './stored-rules';

/** Every container is compared with every rule. */
const RULES_MAX = 100;
const ATTEMPTS_MAX = 20;
const LAST_ID_ANNOTATION = 'keelson.dev/last-id';

/** Adds, lists and removes Pod rules, and makes Nodes fail and recover. */
export function ruleRoutes(loopback: Loopback): readonly ControlRoute[] {
  const clientOf = ({ signal }: ControlRequest): Client =>
    new Client((request) => loopback.send({ ...request, controller: 'rules', signal }));
  const store = new RuleStore();
  const found = (rules: readonly PodRuleStatus[], { params }: ControlRequest): PodRuleStatus => {
    const rule = rules.find(({ id }) => id === params['id']);
    if (rule !== undefined) return rule;
    const name = quoted(params['id'] ?? '');
    throw controlNotFound(`Pod rule ${name} not found: it may have been removed or reset`);
  };
  const list = async (request: ControlRequest): Promise<readonly PodRuleStatus[]> =>
    decodeRules(await read(clientOf(request))).rules;
  return [
    {
      method: 'POST',
      path: 'pod-rules',
      status: 201,
      handle: async (request): Promise<AddedPodRule> => {
        const spec = parsePodRule(request.body);
        const rule = new PodRules([spec]);
        const client = clientOf(request);
        const matched = await client.list(
          PODS,
          {},
          (pod) => !isPodTerminal(pod) && rule.matches(pod),
        );
        return { ...(await store.add(client, spec)), matchedPods: matched.length };
      },
    },
    {
      method: 'GET',
      path: 'pod-rules',
      handle: async (request) => ({ items: await list(request) }),
    },
    {
      method: 'DELETE',
      path: 'pod-rules',
      handle: async (request) => ({ items: await store.remove(clientOf(request), () => true) }),
    },
    {
      method: 'GET',
      path: 'pod-rules/:id',
      handle: async (request) => found(await list(request), request),
    },
    {
      method: 'DELETE',
      path: 'pod-rules/:id',
      handle: async (request) =>
        found(await store.remove(clientOf(request), (id) => id === request.params['id']), request),
    },
    ...(['fail', 'recover'] as const).map((verb): ControlRoute => ({
      method: 'POST',
      path: `nodes/:name/${verb}`,
      handle: (request) => changeNode(clientOf(request), request, verb),
    })),
  ];
}

class RuleStore {
  /** Outlives a reset, so that the handle of an earlier rule cannot remove a later one. */
  #lastId = 0;
  /** Writes from this server take turns; those of other servers cause a retry. */
  #lastTurn: Promise<unknown> = Promise.resolve();

  add(client: Client, spec: PodRuleSpec): Promise<PodRuleStatus> {
    return this.#change(client, async (stored) => {
      const { rules } = decodeRules(stored);
      if (rules.length >= RULES_MAX) {
        throw badRequest(`at most ${RULES_MAX} Pod rules can be installed: remove some first`);
      }
      const storedId = Number.parseInt(
        stored?.metadata.annotations?.[LAST_ID_ANNOTATION] ?? '',
        10,
      );
      const used = [this.#lastId, storedId || 0, ...rules.map(({ id }) => Number(id))];
      const id = String(Math.max(...used) + 1);
      const annotations = { ...stored?.metadata.annotations, [LAST_ID_ANNOTATION]: id };
      const draft = {
        metadata: { ...stored?.metadata, ...RULES_CONFIG_MAP, annotations },
        data: { ...stored?.data, [id]: JSON.stringify(spec) },
      };
      await (stored ? client.update(CONFIG_MAPS, draft) : client.create(CONFIG_MAPS, draft));
      this.#lastId = Number(id);
      return { id, spec };
    });
  }

  /** Returns the removed rules. */
  remove(client: Client, isRemoved: (id: string) => boolean): Promise<readonly PodRuleStatus[]> {
    return this.#change(client, async (stored) => {
      const entries = Object.entries(stored?.data ?? {});
      const kept = entries.filter(([id]) => !isRemoved(id));
      if (stored !== undefined && kept.length < entries.length) {
        await client.update(CONFIG_MAPS, { ...stored, data: Object.fromEntries(kept) });
      }
      return decodeRules(stored).rules.filter(({ id }) => isRemoved(id));
    });
  }

  #change<T>(client: Client, write: (stored: ConfigMap | undefined) => Promise<T>): Promise<T> {
    const turn = this.#lastTurn.then(async () => {
      for (let attempt = 1; ; attempt++) {
        try {
          return await write(await read(client));
        } catch (error) {
          const isRace = isApiError(error, 'Conflict') || isApiError(error, 'AlreadyExists');
          if (!isRace || attempt === ATTEMPTS_MAX) throw error;
        }
      }
    });
    this.#lastTurn = Promise.allSettled([turn]);
    return turn;
  }
}

function read(client: Client): Promise<ConfigMap | undefined> {
  return client.get(CONFIG_MAPS, keyOf({ metadata: RULES_CONFIG_MAP }));
}

async function changeNode(
  client: Client,
  { params: { name = '' }, body }: ControlRequest,
  verb: 'fail' | 'recover',
): Promise<{ name: string; failed: boolean }> {
  if (Object.keys(body).length > 0) throw badRequest(`${verb} takes no body`);
  const node = await client.get(NODES, name);
  if (node === undefined) throw controlNotFound(`Node ${quoted(name)} not found`);
  if (!isSimulated(node)) {
    throw badRequest(
      `Node ${quoted(name)} is not simulated: it lacks the label ${SIMULATED_LABEL}=true`,
    );
  }
  const failed = verb === 'fail';
  const annotations = { [FAILED_ANNOTATION]: failed ? 'true' : null };
  await client.patch(NODES, node, { metadata: { annotations } });
  return { name, failed };
}
