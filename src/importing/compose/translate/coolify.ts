// Variables without a value. Compose makes them empty, but templates of Coolify expect some to be generated:
// `SERVICE_PASSWORD_DB` and its like become random secrets, `SERVICE_FQDN_WEB` and `SERVICE_URL_WEB` a route.
//
// A random value is unknown until the manifest is applied, so it stays the text `${NAME}`. In `env`, that becomes a
// reference to its secret. In a script, the shell replaces it, and in any other command the agent. The secrets in given
// variables are unknown, too, and work in the same way.
//
// Templates differ from Compose in more ways. Volumes need no declaration. A default in `environment` applies to that variable in the
// whole file. `exclude_from_hc` with `restart: "no"` is a one-shot step, and `# port:` is the port of the first address that names
// none. `${NAME:?}`, a required password and the signed keys of Supabase get EDIT until the user sets them.

import { type RandomRecipe, randomSecret } from '../../../lib/random-secret.ts';
import type { Scope } from '../load/interpolation.ts';
import type { LoadOptions } from '../load/project.ts';
import { addToOption, type App, type Member, type Unset } from './app.ts';
import { validName } from './names.ts';
import { addRoute } from './routes.ts';

const randomName =
  /^SERVICE_(PASSWORD(?:WITHSYMBOLS)?|(?:LOWERCASE)?USER|(?:REAL)?BASE64|HEX)(?:_(32|64|128))?_\w+$/;
const addressName = /^SERVICE_(FQDN|URL)_([\w-]+?)(?:_(\d{2,5}))?$/;
const placeholder = /\$\{(SERVICE_\w+)\}/g;
const secretReference = /(?<!\$)\$\{secrets\.([a-z0-9-]+)\}/g;

const variableOf = (secret: string): string => `SERVICE_SECRET_${secret.toUpperCase().replaceAll('-', '_')}`;

export const secretsNamedIn = (text: string): readonly string[] =>
  [...text.matchAll(secretReference)].map(([, name = '']) => name);

/** `text` with a variable in place of each reference to a secret. */
export const withSecretVariables = (text: string): string =>
  text.replaceAll(secretReference, (_reference, secret: string) => `\${${variableOf(secret)}}`);

/** The reverse. */
export const withSecretReferences = (text: string): string =>
  text.replaceAll(
    /(?<!\$)\$\{SERVICE_SECRET_(\w+)\}/g,
    (_variable, name: string) => `\${secrets.${name.toLowerCase().replaceAll('_', '-')}}`,
  );

function recipeOf(name: string): RandomRecipe | undefined {
  const [, kind, digits = '32'] = randomName.exec(name) ?? [];
  const length = Number(digits);
  if (kind === undefined) return undefined;
  if (kind === 'USER') return { random: 16 };
  if (kind === 'LOWERCASEUSER') return { random: 8, encoding: 'hex' };
  if (kind === 'HEX') return { random: length / 2, encoding: 'hex' };
  return kind === 'REALBASE64' ? { random: length, encoding: 'base64' } : { random: length };
}

/** One form of an address that the user has set gives the other one. */
function urlOf(id: string, valueOf: Scope['valueOf']): URL {
  const given = valueOf(`SERVICE_URL_${id}`) || valueOf(`SERVICE_FQDN_${id}`) || '';
  const url = given.includes('://') ? given : `http://${given}`;
  return new URL(URL.canParse(url) ? url : `http://${validName(id)}.localhost`);
}

const isScript = (words: readonly string[]): boolean =>
  words.some((word, at) => /^-\w*c$/.test(word) && /(?:^|\/)(?:ba|a)?sh$/.test(words[at - 1] ?? ''));

interface Address {
  /** Of its variable. */
  readonly name: string;
  readonly id: string;
  readonly port: string | undefined;
  readonly path: string;
}

/** Those that a service lists without a value, with a path, or with the value that Coolify generates. */
const addressesOf = ({ service }: Member): readonly Address[] =>
  (service.get('environment')?.entries() ?? []).flatMap(([name, field]) => {
    const [, , id, port] = addressName.exec(name) ?? [];
    if (id === undefined) return [];
    const isOwn = port !== undefined && field.text().endsWith(urlOf(id, (one) => field.variable(one)).host);
    const path = field.content === null || isOwn ? '/' : field.text();
    return path.startsWith('/') ? [{ name, id, port, path }] : [];
  });

/** For an address without a port. The header of a template has that of its main service. */
function routedPortOf(member: Member, { project: { template } }: App, isMain: boolean): number {
  const checked = /(?:localhost|127\.0\.0\.1):(\d+)/.exec(
    JSON.stringify(member.draft.get('health') ?? {}),
  )?.[1];
  const ofTemplate = template?.port && (isMain ? template.port : Number(checked) || undefined);
  const port = member.ports[0]?.target ?? ofTemplate;
  if (port === undefined) member.draft.say('Its route assumes that it listens on port 80.', 'ports');
  return port ?? 80;
}

export class UnsetVariables implements Unset {
  /** Those that became empty. */
  readonly #empty = new Set<string>();
  /** The hosts of addresses, by the part of their name after `SERVICE_FQDN_`. */
  readonly #hosts = new Map<string, string>();
  readonly #recipes = new Map<string, RandomRecipe>();
  /** References to secrets, by the name of their placeholder. */
  readonly #references = new Map<string, string>();
  /** The first service with an address. */
  #main: Member | undefined;
  /** By host and path. Templates repeat an address in services that only need its value. */
  readonly #routed = new Map<string, { readonly member: Member; readonly port: string | undefined }>();
  /** The given variables, with placeholders for their secrets. */
  readonly given: LoadOptions['variables'];
  /** The variables of the secrets in the file. Each has its own placeholder as its value. */
  readonly placeholders: Readonly<Record<string, string>>;

  constructor({ variables, secrets = [] }: Pick<LoadOptions, 'variables' | 'secrets'>) {
    for (const secret of [...secrets, ...Object.values(variables ?? {}).flatMap(secretsNamedIn)])
      this.#references.set(variableOf(secret), `\${secrets.${secret}}`);
    this.placeholders = Object.fromEntries(secrets.map(variableOf).map((name) => [name, `\${${name}}`]));
    this.given =
      variables &&
      Object.fromEntries(
        Object.entries(variables).map(([name, value]) => [name, withSecretVariables(value)]),
      );
  }

  isInFile(secret: string): boolean {
    return variableOf(secret) in this.placeholders;
  }

  readonly textFor: Scope['whenUnset'] = (name, valueOf) => {
    const text = this.generated(name, valueOf);
    if (text === undefined) this.#empty.add(name);
    return text ?? '';
  };

  /** Undefined for a name that Coolify does not generate. */
  generated(name: string, valueOf: Scope['valueOf']): string | undefined {
    const recipe = recipeOf(name);
    if (recipe !== undefined) {
      this.#recipes.set(name, recipe);
      return `\${${name}}`;
    }
    const [, kind, id] = addressName.exec(name) ?? [];
    if (id === undefined) return undefined;
    const url = urlOf(id, valueOf);
    this.#hosts.set(id, url.hostname);
    return kind === 'URL' ? url.origin : url.host;
  }

  /** `text` with references in place of random values. */
  withReferences(text: string, { cluster, valueNames, randomSecrets, stored, findings }: App): string {
    return text.replaceAll(placeholder, (whole, variable: string) => {
      const recipe = this.#recipes.get(variable);
      if (recipe === undefined) return this.#references.get(variable) ?? whole;
      const name = valueNames.of(variable.replace('SERVICE_', ''));
      // A cluster that was secured later keeps the value with which the app's data was created.
      if (cluster !== undefined && (!cluster.isSecure || cluster.settings.has(name))) {
        stored.set(name, { kind: 'setting', name, data: randomSecret(recipe), isGenerated: true });
        findings.say(`${variable} is the random setting ${name}, which is not encrypted.`);
        return `\${settings.${name}}`;
      }
      randomSecrets.set(name, recipe);
      const hint =
        cluster === undefined ? ' It needs a secure cluster; for another one, set it in .env.' : '';
      findings.add(
        hint === '' ? 'info' : 'check',
        `${variable} is the random secret ${name}.${hint}`,
        'spec',
        'secrets',
      );
      return `\${secrets.${name}}`;
    });
  }

  /** Gives commands their random values as variables. A script gets them from its shell where that would replace them. */
  checkCommands(member: Member): void {
    const { draft, env } = member;
    const wordsOf = (field: string): readonly string[] => (draft.get(field) as string[] | undefined) ?? [];
    const { ready } = (draft.get('health') ?? {}) as { readonly ready?: { readonly command: string[] } };
    const command = [...wordsOf('command'), ...wordsOf('args')];
    for (const words of [command, ready?.command ?? []]) {
      const text = words.join(' ');
      const unquoted = text.replaceAll(/("(?:[^"\\]|\\.)*")|'[^']*'/gs, '$1');
      for (const name of this.#randomIn(text)) {
        env.set(name, `\${${name}}`);
        if (isScript(words) && this.#randomIn(unquoted).length === this.#randomIn(text).length) continue;
        addToOption(member, 'substitute', [name]);
      }
    }
  }

  /** Reports random values in `text`, which is neither a variable nor a command. */
  checkText(text: string, { findings }: App): void {
    for (const name of this.#randomIn(text))
      findings.todo(
        this.#misplacedSecret(name) ?? `orion generates ${name} only for variables: set it in .env.`,
      );
  }

  #misplacedSecret(name: string): string | undefined {
    const reference = this.#references.get(name);
    return reference && `${reference} is a secret, which only variables, commands and health checks can use.`;
  }

  #randomIn(text: string): readonly string[] {
    return [...text.matchAll(placeholder)].flatMap(([, name = '']) =>
      this.#recipes.has(name) || this.#references.has(name) ? [name] : [],
    );
  }

  /** A service gets a route by listing an address without a value or with a path. */
  addRoutes(member: Member, labels: ReadonlyMap<string, string>, app: App): void {
    const guard = [...labels.keys()].find((label) => /middlewares|auth/i.test(label));
    const valueOf = (name: string): string | undefined => app.project.model.variable(name);
    const declared = addressesOf(member);
    const withPort = new Set(declared.filter(({ port }) => port).map(({ id, path }) => `${id} ${path}`));
    if (declared.length > 0) this.#main ??= member;
    for (const { name, id, port, path } of declared) {
      const { hostname: host, protocol } = urlOf(id, valueOf);
      if (path !== '/') member.env.set(name, `${this.generated(name, valueOf)}${path}`);
      if (port === undefined && withPort.has(`${id} ${path}`)) continue;
      const first = this.#routed.get(`${host}${path}`) ?? { member, port };
      this.#routed.set(`${host}${path}`, first);
      if (first.member !== member || first.port !== port) {
        member.draft.say(`${name} adds no route: ${host}${path} already leads to ${first.member.title}.`);
        continue;
      }
      const target = port === undefined ? routedPortOf(member, app, member === this.#main) : Number(port);
      if (guard === undefined)
        addRoute(app, member, target, { host, path, ...(protocol === 'https:' && { tls: 'auto' }) });
      else
        member.draft.todo(
          `Left out: the route ${host}${path}, because the label ${guard} may protect it. Add a route with auth or allow.`,
        );
    }
  }

  report({ project: { template }, members, findings, routes }: App): void {
    const where = this.given === undefined ? 'in .env' : 'as variables';
    const signed = [...this.#empty].filter((name) => /^SERVICE_SUPABASE(?:ANON|SERVICE)_/.test(name));
    const required = [...this.#empty].filter((name) => template?.required.has(name));
    const others = [...this.#empty].filter((name) => !signed.includes(name) && !template?.required.has(name));
    if (others.length > 0)
      findings.say(`Not set, so empty as in Compose: ${others.join(', ')}. Set them ${where}.`);
    if (required.length > 0)
      findings.todo(`The template requires ${required.join(', ')}. Set them ${where}.`);
    if (signed.length > 0)
      findings.todo(
        `orion cannot sign ${signed.join(', ')}. Create them as Supabase describes, and set them and SERVICE_PASSWORD_JWT ${where}.`,
      );
    const isPublished = [...members.values()].some(({ ports }) => ports.some(({ publish }) => publish));
    if (template?.port !== undefined && routes.length === 0 && !isPublished)
      findings.say(
        `It has no address. Give its service \`x-orion: { host: HOST, port: ${template.port} }\`.`,
      );
    for (const [id, host] of this.#hosts) {
      if (!routes.some((route) => route['host'] === host)) {
        findings.say(
          `No route serves ${host}. To get one, list SERVICE_URL_${id} in the environment of its service.`,
        );
      }
      if (host.endsWith('.localhost'))
        findings.say(
          `${host} is a placeholder: set SERVICE_URL_${id} in .env, such as https://app.example.org`,
        );
    }
  }
}
