// The hosts that the spec of a service names. Secrets, mounted files and images are not searched.

import type { ServiceSpec } from '../objects.ts';
import { settingsOf } from '../services/references.ts';

export interface Mention {
  /** Such as `the variable DB_HOST`. */
  readonly place: string;
  /** It stands where a host would. A bare word such as `postgres` may as well be a user or a driver. */
  readonly isHost: boolean;
}

const hostVariable = /(?:HOST(?:NAME)?|SERVER|ADDR(?:ESS)?|ENDPOINT|UPSTREAM|UR[IL])S?$/i;

/** By each word in lower case. `textOf` returns the text of a setting. */
export function mentionsIn(
  spec: ServiceSpec,
  textOf: (setting: string) => string | undefined,
): ReadonlyMap<string, Mention> {
  const mentions = new Map<string, Mention>();
  const search = (place: string, text: string, isForHost = false): void => {
    for (const [, before, found = '', port] of text.matchAll(/(\/\/|@)?(\w[\w.-]*)(?=(:\d|))/g)) {
      const word = found.toLowerCase();
      const isHost = Boolean(before ?? port) || (isForHost && found === text);
      const known = mentions.get(word);
      if (known === undefined || (isHost && !known.isHost)) mentions.set(word, { place, isHost });
    }
  };
  for (const [name, value] of Object.entries({ ...spec.env, ...spec.secrets?.env }))
    search(`the variable ${name}`, value, hostVariable.test(name));
  search('its command', [...(spec.command ?? []), ...spec.args].join(' '));
  for (const name of settingsOf(spec)) search(`the setting ${name}`, textOf(name) ?? '');
  return mentions;
}
