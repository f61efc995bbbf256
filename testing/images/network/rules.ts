/**
 * Routes and policies as nftables rules. A map leads from each address and port to a chain of its
 * own, and another from each isolated Pod to the peers that it may have. Pure.
 */
import { createHash } from 'node:crypto';
import { isIPv4 } from 'node:net';
import type { Isolation, PortRange, Route, Target } from '../../../workloads';

/** The commands that add and remove each route, Node and isolation, by a name. */
export type Rules = ReadonlyMap<string, Readonly<Record<'add' | 'remove', readonly string[]>>>;

/** What rules are made from. */
export interface Routing {
  readonly routes: readonly Route[];
  /** The addresses that have the node ports. */
  readonly nodeIps: readonly string[];
  readonly isolations?: readonly Isolation[];
}

/** Gives the number under which the clients of a target are remembered. */
type MarkOf = (target: string) => number;

/** The interface of the router's default route. Whatever would leave by it is refused. */
export const DEAD_END = 'outside';
/** No Node has this address, but it has the node ports. */
export const ANY_NODE = '198.19.0.0';

const TABLE = 'ip keelson';
/** Without root, a transaction must fit a socket's default buffer of about 200 KB. */
const COMMANDS_MAX = 150;
/** The most peer addresses in one command, so that a transaction stays small. */
const PEERS_MAX = 8;

/** Replaces all rules with those that need no route. */
export const BASE_RULES = `flush ruleset
table ${TABLE} {
  set nodes { type ipv4_addr; }
  ${dispatch('nat')}
  ${dispatch('zone')}
  set hairpins { type ipv4_addr . ipv4_addr; }
  set affinity { type ipv4_addr . mark; flags dynamic, timeout; size 65535; }
  chain refuse { reject with tcp reset; reject; }
  chain required_features { numgen random mod 2 0 ct original zone set 1; }
  chain zone_in { type filter hook prerouting priority -300; jump zone_lookup; }
  chain zone_out { type filter hook output priority -300; jump zone_lookup; }
  chain nat_in { type nat hook prerouting priority -100; jump nat_lookup; }
  chain nat_out { type nat hook output priority -100; jump nat_lookup; }
  chain refuse_in { type filter hook forward priority 0; oifname "${DEAD_END}" jump refuse; }
  chain refuse_out {
    type filter hook output priority 0
    oifname "${DEAD_END}" ct status & dnat == 0 jump refuse
  }
  map ingress_pods { type ipv4_addr : verdict; }
  map egress_pods { type ipv4_addr : verdict; }
  chain policies {
    ct state established,related accept
    ip saddr vmap @egress_pods
    ip daddr vmap @ingress_pods
  }
  chain policies_across { type filter hook forward priority 10; jump policies; }
  chain policies_in { type filter hook input priority 10; jump policies; }
  chain sources {
    type nat hook postrouting priority 100
    ct status dnat ip saddr . ip daddr @hairpins masquerade
    ct status dnat ip saddr 127.0.0.0/8 masquerade
  }
}
`;

function dispatch(stage: string): string {
  return `map ${stage}_addresses { type ipv4_addr . inet_proto . inet_service : verdict; }
  map ${stage}_nodes { type inet_proto . inet_service : verdict; }
  chain ${stage}_lookup {
    ip daddr . meta l4proto . th dport vmap @${stage}_addresses
    ip daddr @nodes meta l4proto . th dport vmap @${stage}_nodes
  }`;
}

/** By number, because a small system has no `/etc/protocols`. */
const PROTOCOLS = new Map(Object.entries({ TCP: 6, UDP: 17, SCTP: 132 }));

/** The interface group of the Pods of a Node. */
export function groupOf(nodeIp: string): number {
  return numberOf(nodeIp) >>> 1;
}

/** Builds the rules. The last route for an address and port wins; unusable ones are left out. */
export function rulesOf({ routes, nodeIps, isolations = [] }: Routing, markOf: MarkOf): Rules {
  const usable = routes
    .map((route) => ({ ...route, targets: route.targets.filter(isValid) }))
    .filter(({ ip = ANY_NODE, port, targets }) => isValid({ ip, port }) && targets.length > 0);
  const rules = new Map(usable.map((route) => [nameOf(route), commandsOf(route, markOf)]));
  for (const ip of nodeIps) {
    const element = `element ${TABLE} nodes { ${ip} }`;
    rules.set(ip, { add: [`add ${element}`], remove: [`delete ${element}`] });
  }
  for (const each of isolations) rules.set(chainOf(each), isolationCommandsOf(each));
  return rules;
}

/** The transactions that lead from `before` to `after`. A route changes at once if it fits one. */
export function transactions(before: Rules, after: Rules): readonly string[] {
  const batches: string[][] = [];
  for (const name of new Set([...before.keys(), ...after.keys()])) {
    const old = before.get(name);
    const add = after.get(name)?.add ?? [];
    if (old?.add.join() === add.join()) continue;
    const commands = [...(old?.remove ?? []), ...add];
    const last = batches.at(-1);
    if (last !== undefined && last.length + commands.length <= COMMANDS_MAX) last.push(...commands);
    else while (commands.length > 0) batches.push(commands.splice(0, COMMANDS_MAX));
  }
  return batches.map((commands) => `${commands.join('\n')}\n`);
}

function isValid({ ip, port }: Target): boolean {
  return isIPv4(ip) && port > 0 && port < 65_536;
}

function nameOf({ ip = 'nodes', protocol, port }: Route): string {
  return `${ip}_${PROTOCOLS.get(protocol)}_${port}`;
}

function commandsOf(route: Route, markOf: MarkOf): Record<'add' | 'remove', readonly string[]> {
  const { ip, protocol, port, targets } = route;
  const key = [ip ?? [], PROTOCOLS.get(protocol), port].flat().join(' . ');
  const stages = new Map([['nat', natRules(route, markOf)]]);
  if (protocol === 'UDP') {
    // A flow would keep a lost target for as long as it sends. In another zone it starts again.
    const zone = 1 + (numberOf(JSON.stringify(targets)) % 65_535);
    stages.set('zone', [`ct original zone set ${zone}`]);
  }
  // A Pod would discard a packet that came back to it with its own address as the source.
  const hairpins = new Set(targets.map((target) => `${target.ip} . ${target.ip}`));
  const add = [`add element ${TABLE} hairpins { ${[...hairpins].join(', ')} }`];
  const remove = [];
  for (const [stage, rules] of stages) {
    const chain = `${stage}_${nameOf(route)}`;
    const map = `${stage}_${ip === undefined ? 'nodes' : 'addresses'}`;
    add.push(
      `add chain ${TABLE} ${chain}`,
      `add element ${TABLE} ${map} { ${key} : goto ${chain} }`,
      ...rules.map((rule) => `add rule ${TABLE} ${chain} ${rule}`),
    );
    remove.push(`delete element ${TABLE} ${map} { ${key} }`, `delete chain ${TABLE} ${chain}`);
  }
  return { add, remove };
}

/** Each target takes its share of what the earlier ones left. A known client skips the draw. */
function natRules({ protocol, targets, affinity }: Route, markOf: MarkOf): readonly string[] {
  const known: string[] = [];
  const drawn: string[] = [];
  for (const [index, { ip, port, onlyFrom }] of targets.entries()) {
    const from = onlyFrom === undefined ? '' : `iifgroup ${groupOf(onlyFrom)} `;
    const match = `${from}meta l4proto ${PROTOCOLS.get(protocol)}`;
    const remaining = targets.slice(index).filter((each) => each.onlyFrom === onlyFrom).length;
    const draw = `numgen random mod ${remaining} 0`;
    const send = `dnat to ${ip}:${port}`;
    if (affinity === undefined) drawn.push(`${match} ${draw} ${send}`);
    else {
      const mark = `meta mark set ${markOf(`${affinity.scope} ${ip}:${port}`)}`;
      const remember = `update @affinity { ip saddr . meta mark timeout ${affinity.seconds}s }`;
      known.push(`${match} ${mark} ip saddr . meta mark @affinity ${remember} ${send}`);
      drawn.push(`${match} ${draw} ${mark} ${remember} ${send}`);
    }
  }
  return [...known, ...drawn];
}

function chainOf({ direction, ip }: Isolation): string {
  return `${direction}_${ip}`;
}

/**
 * The commands that isolate a Pod. Denied packets are dropped, as in kind. The drop comes first, in
 * case the rest needs another transaction.
 */
function isolationCommandsOf(isolation: Isolation): Record<'add' | 'remove', readonly string[]> {
  const { ip, direction, allowed } = isolation;
  const chain = chainOf(isolation);
  const map = `${TABLE} ${direction}_pods`;
  const peersByMatch = new Map<string, Set<string>>();
  for (const peer of allowed) {
    for (const match of peer.ports.map(matchOf))
      peersByMatch.set(match, (peersByMatch.get(match) ?? new Set<string>()).add(peer.ip));
  }
  const add = [
    `add chain ${TABLE} ${chain}`,
    `add rule ${TABLE} ${chain} drop`,
    `add element ${map} { ${ip} : jump ${chain} }`,
  ];
  const field = direction === 'ingress' ? 'saddr' : 'daddr';
  for (const [match, all] of peersByMatch) {
    for (const peers = [...all]; peers.length > 0;) {
      const list = peers.splice(0, PEERS_MAX).join(', ');
      add.push(`insert rule ${TABLE} ${chain} ip ${field} { ${list} }${match} return`);
    }
  }
  return { add, remove: [`delete element ${map} { ${ip} }`, `delete chain ${TABLE} ${chain}`] };
}

function matchOf({ protocol, span }: PortRange): string {
  if (protocol === undefined) return '';
  const ports = span === undefined ? '' : ` th dport ${[...new Set(span)].join('-')}`;
  return ` meta l4proto ${PROTOCOLS.get(protocol)}${ports}`;
}

function numberOf(text: string): number {
  return createHash('sha256').update(text).digest().readUInt32BE();
}
