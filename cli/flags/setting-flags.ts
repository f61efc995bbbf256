/** Derives flags from a table of settings. */
import { Option } from 'commander';
import { flagName, type Setting, type Settings } from '../../base/arguments/settings';
import { byteSize, commaList, intervalMs, trueOrFalse, wholeNumber } from './parsers';

/** One flag for each setting, in the table's order. */
export function flagsOf(table: Settings): readonly Option[] {
  return Object.entries(table).map(([name, setting]) => {
    const { placeholder = '', help } = setting;
    const option = withParser(
      new Option(`--${flagName(name)} ${placeholder}`.trim(), help),
      setting,
    );
    return setting.default === undefined ? option : option.default(setting.default);
  });
}

function withParser(option: Option, setting: Setting): Option {
  const { choices, min = 0, max = Number.MAX_SAFE_INTEGER } = setting;
  switch (setting.kind) {
    case 'switch':
    case 'file':
      return option;
    case 'text':
      return choices === undefined ? option : option.choices(choices);
    case 'boolean':
      return option.argParser(trueOrFalse);
    case 'list':
    case 'selection':
      return (option.optional ? option.preset('*') : option).argParser(commaList);
    case 'integer':
      return option.argParser(wholeNumber(min, max));
    case 'bytes':
      return option.argParser(byteSize(min));
    case 'interval':
      return option.argParser(intervalMs);
  }
}
