/** Replaces attribute values in an HTML page, and keeps every other character. */
import { Tokenizer } from '../../base/bundled/html-tokenizer';

/** An attribute of a start tag. The names are in lower case, and the value is as written. */
export interface HtmlAttribute {
  readonly element: string;
  readonly name: string;
  readonly value: string;
}

const ignore = (): void => undefined;

/** Gives each attribute that has a value the one that `replace` returns, without escaping it. */
export function replaceAttributes(
  html: string,
  replace: (attribute: HtmlAttribute) => string,
): string {
  let element = '';
  let name = '';
  let result = '';
  let copiedTo = 0;
  // Without decoding, a value arrives in one piece.
  const tokenizer = new Tokenizer(
    { decodeEntities: false },
    {
      onopentagname: (start, end) => (element = html.slice(start, end).toLowerCase()),
      onattribname: (start, end) => (name = html.slice(start, end).toLowerCase()),
      onattribdata: (start, end) => {
        const value = html.slice(start, end);
        result += html.slice(copiedTo, start) + replace({ element, name, value });
        copiedTo = end;
      },
      onattribend: ignore,
      onattribentity: ignore,
      oncdata: ignore,
      onclosetag: ignore,
      oncomment: ignore,
      ondeclaration: ignore,
      onend: ignore,
      onopentagend: ignore,
      onprocessinginstruction: ignore,
      onselfclosingtag: ignore,
      ontext: ignore,
      ontextentity: ignore,
    },
  );
  tokenizer.write(html);
  tokenizer.end();
  return result + html.slice(copiedTo);
}
