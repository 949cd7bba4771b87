// The services that the spec of a service or job names. Secrets, mounted files and images are not searched.

import type { Service, ServiceSpec } from '../objects.ts';
import { settingsOf } from '../services/references.ts';
import { addressOfService, hostOfService, routedAddressOf, urlVariableOf } from './service-address.ts';
import { lowerCase } from './shared-networks.ts';

interface Mention {
  /** Such as `the variable DB_HOST`. */
  readonly place: string;
  /** It stands where a host would. A bare word such as `postgres` may as well be a user or a driver. */
  readonly isHost: boolean;
}

/** Returns the text of a setting. */
type TextOf = (setting: string) => string | undefined;

const hostVariable = /(?:HOST(?:NAME)?|SERVER|ADDR(?:ESS)?|ENDPOINT|UPSTREAM|UR[IL])S?$/i;

const textsIn = (value: unknown): readonly string[] =>
  typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [String(value)];

/** By each word in lower case. */
export function mentionsIn(spec: ServiceSpec, textOf: TextOf): ReadonlyMap<string, Mention> {
  const mentions = new Map<string, Mention>();
  const search = (place: string, text: string, isForHost = false): void => {
    // A full name may end with a dot.
    for (const [, before, found = '', port] of text.matchAll(/(\/\/|@)?(\w(?:[\w.-]*\w)?)(?=(\.?:\d|))/g)) {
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
  const { extraHosts, labels } = spec.container ?? {};
  const others = {
    'a check': spec.health,
    'a hook': spec.hooks,
    'its build': spec.build,
    'its options': [extraHosts, labels],
  };
  for (const [place, value] of Object.entries(others)) search(place, textsIn(value ?? []).join(' '));
  return mentions;
}

/** Those that work in the whole cluster. */
export const clusterNamesOf = ({ metadata: { name } }: Service): readonly string[] =>
  lowerCase([hostOfService(name), urlVariableOf(name), routedAddressOf(name), addressOfService(name)]);

/** Those that work on the networks of its app. */
export const composeNamesOf = ({ metadata, spec }: Service): readonly string[] =>
  lowerCase([metadata.name, ...(spec.container?.aliases ?? [])]);

/** Returns a function that finds where `client` names a service. It skips the names in `ignored`. */
export function placesNaming(
  client: ServiceSpec,
  textOf: TextOf,
): (target: Service, ignored?: ReadonlySet<string>) => string | undefined {
  const mentions = mentionsIn(client, textOf);
  return (target, ignored) => {
    const isSibling = client.app !== undefined && target.spec.app === client.app;
    const ofCompose = isSibling ? composeNamesOf(target).filter((one) => mentions.get(one)?.isHost) : [];
    const [mention] = [...clusterNamesOf(target), ...ofCompose].flatMap((one) =>
      ignored?.has(one) === true ? [] : (mentions.get(one) ?? []),
    );
    // In a Compose file, a dependency only orders the start.
    const getsUrl =
      !isSibling && target.spec.ports.length > 0 && client.dependsOn?.includes(target.metadata.name) === true;
    return mention?.place ?? (getsUrl ? 'dependsOn' : undefined);
  };
}
