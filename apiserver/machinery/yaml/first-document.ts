/** Finds the document of a file that should have only one. Empty documents do not count. */

/** At the start of a line, these end a document even within a string. */
const MARKER = /^\ufeff?(?:---|\.\.\.)(?=\s|$)/;
const NO_CONTENT = /^(?:%|\s*(?:#|$))/;

/** A file, prepared for `parseYaml`. */
export interface FirstDocument {
  /** The file without the markers of leading empty documents. Its lines keep their numbers. */
  readonly text: string;
  /** The line on which the content of a second document begins. */
  readonly secondLine: number | undefined;
}

/** Looks only at the markers, so a later document need not be valid. */
export function firstDocumentOf(text: string): FirstDocument {
  const lines = text.split(/\r\n?|\n/);
  const isMarker = (line: string): boolean => MARKER.test(line);
  const hasContent = (line: string): boolean => !NO_CONTENT.test(line.replace(MARKER, ''));
  const first = lines.findIndex(hasContent);
  const start = lines.findLastIndex((line, at) => at <= first && isMarker(line));
  const end = lines.findIndex((line, at) => at > first && isMarker(line));
  const second = end < 0 ? -1 : lines.findIndex((line, at) => at >= end && hasContent(line));
  return {
    text: lines.map((line, at) => (at < start && isMarker(line) ? '' : line)).join('\n'),
    secondLine: second < 0 ? undefined : second + 1,
  };
}
