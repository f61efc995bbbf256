/** Derives flags from a table of settings. */
import { Option } from 'commander';
import { flagOf, type Setting, type Settings } from '../../base/arguments/settings';
import {
  address,
  byteSize,
  commaList,
  etcdUrls,
  fileList,
  intervalMs,
  issuerUrl,
  memberName,
  trueOrFalse,
  wholeNumber,
} from './parsers';

const FORMATS: Record<NonNullable<Setting['format']>, (text: string) => unknown> = {
  address,
  name: memberName,
  issuer: issuerUrl,
  etcdUrls,
};

/** One flag for each setting, in the table's order. */
export function flagsOf(table: Settings): readonly Option[] {
  return Object.entries(table).map(([name, setting]) => {
    const { placeholder = '', help } = setting;
    const option = withParser(
      new Option(`${flagOf(name, setting)} ${placeholder}`.trim(), help),
      setting,
    );
    return setting.default === undefined ? option : option.default(setting.default);
  });
}

function withParser(option: Option, setting: Setting): Option {
  const { format, choices, min = 0, max = Number.MAX_SAFE_INTEGER } = setting;
  if (format !== undefined) return option.argParser(FORMATS[format]);
  switch (setting.kind) {
    case 'switch':
    case 'file':
      return option;
    case 'files':
      return option.argParser(fileList);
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
