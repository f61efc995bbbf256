/** Reads `--cors`: the origins whose web pages may call the member. */
import type { Origins } from '../../../base/http/browser-guard';
import type { GoFlags } from '../../flags/go/go-flags';

/** In the form in which browsers send them. */
export function originsOf(flags: GoFlags): Origins {
  return entriesOf(flags).flatMap((entry) => originOf(entry) ?? []);
}

/** etcd starts with any entry, so one that is no origin only gets a warning. */
export function* corsWarnings(flags: GoFlags): Generator<string> {
  for (const entry of entriesOf(flags)) {
    if (entry === '*') {
      yield '--cors=* lets every web page call this member: name the origins, or remove it';
    } else if (originOf(entry) === undefined) {
      yield `--cors ignores ${JSON.stringify(entry)}: write an origin, such as https://app.example`;
    }
  }
}

function entriesOf(flags: GoFlags): readonly string[] {
  const entries = flags.text('cors')?.split(',') ?? [];
  return entries.map((entry) => entry.trim()).filter((entry) => entry !== '');
}

/** Never `null`, which any page can have as its origin by making a sandboxed frame. */
function originOf(entry: string): string | undefined {
  if (entry === '*') return entry;
  if (!/^[^/]+:\/\/[^/?#@*]+\/?$/.test(entry) || !URL.canParse(entry)) return undefined;
  const { protocol, host } = new URL(entry);
  return `${protocol}//${host}`;
}
