/** The settings that `/flagz` shows. They are listed by name, because other options hold keys. */
import { isRecord } from '../../base/arguments/check-fields';
import { flagName, formatToggles } from '../../base/arguments/settings';
import {
  API_SETTINGS,
  FRONT_PROXY_SETTINGS,
  SERVER_SETTINGS,
  STORAGE_SETTINGS,
} from '../../setup/settings/settings';

const TABLES = [API_SETTINGS, SERVER_SETTINGS, STORAGE_SETTINGS, FRONT_PROXY_SETTINGS];
const SHOWN = [...TABLES.flatMap((table) => Object.keys(table)), 'endpoints'];

/** The options that are set, under the names of their flags. */
export function shownFlags(options: object): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(options)
      .filter(([name, value]) => SHOWN.includes(name) && value !== undefined)
      .map(([name, value]) => [flagName(name), shown(value)]),
  );
}

function shown(value: unknown): string {
  if (Array.isArray(value)) return `[${value.join()}]`;
  return isRecord(value) ? formatToggles(value) : String(value);
}
