/** Renders the demo's screen as lines of text. */
import { styleText } from 'node:util';
import type { MemberSighting } from '../harness/time-line';
import type { Plight } from './member-controls';

/** A member on the screen. */
export interface ShownMember extends MemberSighting {
  readonly plight: Plight | undefined;
}

/** The data of one frame. */
export interface DemoView {
  readonly members: readonly ShownMember[];
  /** Index in `members` of the member that the keys act on. */
  readonly chosen: number;
  readonly perSecond: number;
  readonly history: readonly number[];
  readonly silentMs: number;
  readonly longestGapMs: number;
  readonly acknowledged: number;
  readonly lost: number;
  /** Newest last. */
  readonly news: readonly string[];
}

type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'cyan' | 'inverse';

/** Applies a terminal style to text. */
export type Paint = (style: Style, text: string) => string;

const BARS = ' ▁▂▃▄▅▆▇█';
/** A gap in writes is shown once it is this long. */
const SILENCE_MS = 300;

/** Returns a `Paint` that uses ANSI styles, or one that leaves text plain. */
export function paintFor(hasColors: boolean): Paint {
  return (style, text) => (hasColors ? styleText(style, text, { validateStream: false }) : text);
}

/** Renders one frame. */
export function drawDemo(view: DemoView, paint: Paint): readonly string[] {
  const { members, chosen, history, silentMs, longestGapMs, acknowledged, lost } = view;
  const most = Math.max(1, ...history);
  const bars = history.map((count) => BARS[Math.ceil((count / most) * (BARS.length - 1))]).join('');
  const rate = silentMs > SILENCE_MS ? paint('red', 'none') : `${Math.round(view.perSecond)}/s`;
  return [
    `${paint('bold', 'keelson demo')}  one store, ${members.length} replica processes`,
    '',
    ...members.map((member, index) => memberLine(member, index, index === chosen, paint)),
    '',
    `  writes       ${rate}  ${paint('cyan', bars)}`,
    `  longest gap  ${seconds(Math.max(longestGapMs, silentMs))} without a write`,
    `  acknowledged ${acknowledged.toLocaleString('en')}, of which ${lost} lost`,
    '',
    ...view.news.map((line) => paint('dim', `  ${line}`)),
    '',
    `  ${keys(members.length, paint)}`,
  ];
}

function memberLine(
  { name, role, term, commitIndex, plight }: ShownMember,
  index: number,
  isChosen: boolean,
  paint: Paint,
): string {
  const number = isChosen ? paint('inverse', ` ${index + 1} `) : ` ${index + 1} `;
  const isSilent = role === 'unreachable';
  const figures = isSilent ? '' : `term ${term}   committed ${commitIndex.toLocaleString('en')}`;
  const state = (plight ?? (isSilent ? 'starting' : role)).padEnd(13);
  const color = plight !== undefined ? 'red' : role === 'leader' ? 'green' : 'dim';
  return `  ${number} ${name}   ${paint(color, state)} ${figures}`;
}

function keys(members: number, paint: Paint): string {
  const key = (name: string, does: string): string => `${paint('bold', name)} ${does}`;
  return [
    key(`1-${members}`, 'choose'),
    key('k', 'kill'),
    key('p', 'pause'),
    key('c', 'cut links'),
    key('h', 'heal'),
    key('q', 'quit'),
  ].join('   ');
}

/** Formats a duration, such as `0.31 s`. */
export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`;
}
