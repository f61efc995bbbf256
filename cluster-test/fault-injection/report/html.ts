/** HTML templates that escape all data from a run. */

/** Markup that must not be escaped again. */
export interface Html {
  readonly html: string;
}

type Part = Html | string | number | readonly Html[];

/** A template tag that escapes interpolated strings, but not interpolated `Html`. */
export function html(texts: TemplateStringsArray, ...parts: readonly Part[]): Html {
  const inserted = parts.map((part) => {
    if (typeof part === 'string') return escapeText(part);
    if (typeof part === 'number') return String(Math.round(part * 1_000) / 1_000);
    return 'html' in part ? part.html : part.map((each) => each.html).join('');
  });
  return { html: texts.map((text, i) => text + (inserted[i] ?? '')).join('') };
}

/** Serializes a value as JSON for a script element. */
export function json(value: unknown): Html {
  // Escape `<`, so that the data cannot close the script element.
  return { html: JSON.stringify(value).replaceAll('<', '\\u003c') };
}

function escapeText(text: string): string {
  const names: Readonly<Record<string, string>> = { '&': 'amp', '<': 'lt', '>': 'gt', '"': 'quot' };
  return text.replace(/[&<>"]/g, (character) => `&${names[character] ?? ''};`);
}
