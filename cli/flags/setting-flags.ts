/** Derives flags from a table of settings. */
import { Option } from 'commander';
import { flagOf, type Setting } from '../../base/arguments/settings';
import * as parsers from './parsers';

type Flag = Setting & { readonly format?: keyof typeof parsers };

/** One flag for each setting, in the table's order. */
export function flagsOf(table: Readonly<Record<string, Flag>>): readonly Option[] {
  return Object.entries(table).map(([name, setting]) => {
    const [usual, parser] = syntaxOf(setting);
    const { placeholder = usual, help, format, choices } = setting;
    const option = new Option(`${flagOf(name, setting)} ${placeholder}`.trim(), help);
    const parse = format === undefined ? parser : parsers[format];
    if (parse !== undefined) option.argParser(parse as (text: string) => unknown);
    if (setting.flag !== undefined) option.attributeName = () => name;
    if (choices !== undefined) option.choices(choices);
    if (option.optional) option.preset('*');
    return setting.default === undefined ? option : option.default(setting.default);
  });
}

function syntaxOf(setting: Flag): [placeholder: string, parser?: (text: string) => unknown] {
  const { kind, format, min = 0, max = Number.MAX_SAFE_INTEGER } = setting;
  const syntax: Record<Flag['kind'], ReturnType<typeof syntaxOf>> = {
    switch: [''],
    boolean: ['<bool>', parsers.trueOrFalse],
    text: [format === 'address' ? '<host:port>' : '<text>'],
    file: ['<file>'],
    files: ['<file>', parsers.fileList],
    texts: ['<text>', parsers.fileList],
    list: ['<names>', parsers.commaList],
    selection: ['<names>', parsers.commaList],
    commands: ['<name=command>', parsers.namedCommands],
    toggles: ['<name=bool,...>', parsers.toggles],
    integer: ['<n>', parsers.wholeNumber(min, max)],
    bytes: ['<size>', parsers.byteSize(min)],
    interval: [
      '<time>',
      (text: string) => parsers.intervalFromMs(text, setting.min ?? 100, setting.max),
    ],
  };
  return syntax[kind];
}
