// Hides the values of objects from the role `readonly` (visible.ts). A guess at which of them are passwords cannot be complete, so it gets
// none: no variable, command, check, header or file, no login or query of a URL, and no output that a status quotes.

import { withoutUrlCredentials } from '../../../lib/url-credentials.ts';
import type { JobSpec, ObjectOf, ServiceSpec, Workload } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { Check, Health } from '../../../model/services/health.ts';
import type { HookAction, Hooks } from '../../../model/services/hooks.ts';
import { withoutOutput } from '../../../model/services/quotes.ts';
import { partsOf } from '../../../model/services/reference-parts.ts';
import { hiddenText } from '../../../protocol/api/hidden.ts';

type Rule<T> = (value: T) => T;
type Rules<T> = { readonly [Key in keyof T]?: Rule<NonNullable<T[Key]>> };

/** Applies each rule to its field, if that is present. */
function fields<T extends object>(rules: NoInfer<Rules<T>>): Rule<T> {
  const entries = Object.entries(rules) as [keyof T, Rule<T[keyof T]>][];
  return (object) => {
    const shown = { ...object };
    for (const [key, rule] of entries) if (object[key] !== undefined) shown[key] = rule(object[key]);
    return shown;
  };
}

const each =
  <T>(rule: Rule<T>) =>
  (items: readonly T[]): T[] =>
    items.map(rule);

const values =
  <T>(rule: Rule<T>) =>
  (map: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(Object.entries(map).map(([name, value]) => [name, rule(value)]));

const unlessOff =
  <T>(rule: Rule<T>) =>
  (value: T | 'off'): T | 'off' =>
    value === 'off' ? 'off' : rule(value);

const text = (): string => hiddenText;
const texts = values(text);
const words = (list: readonly string[]): string[] => (list.length === 0 ? [] : [hiddenText]);
const url = withoutUrlCredentials;
const path = (value: string): string => value.replace(/\?.+/, '?***');
const payload = (): { data: string } => ({ data: hiddenText });

/** Keeps the names of settings and secrets, which tell what depends on them. */
function template(value: string): string {
  const parts = partsOf(value, true);
  const references = parts.flatMap((part) => (part.kind === 'text' ? [] : `\${${part.kind}s.${part.name}}`));
  return (parts.some(({ kind }) => kind === 'text') ? hiddenText : '') + references.join('');
}

const check = fields<Check>({ command: words, http: path, headers: texts });
const health = fields<Health>({ ready: check, live: check });
const actions = each(
  fields<HookAction>({ command: words, http: fields({ url: text, headers: texts, body: text }) }),
);
const hooks = fields<Hooks>({ beforeStart: actions, afterDeploy: actions, onFailure: actions });

type Backup = NonNullable<ObjectOf['Volume']['spec']['backup']>;
const backup = fields<Backup>({ test: fields({ command: words }) });

const program: Rules<
  Pick<JobSpec, 'env' | 'command' | 'args' | 'build' | 'source' | 'dockerfile' | 'container'>
> = {
  env: values(template),
  command: words,
  args: words,
  build: text,
  source: fields({ git: fields({ url }) }),
  dockerfile: fields({ args: texts }),
  container: fields({ labels: texts, shares: each(fields({ options: text })) }),
};

const secrets = fields<NonNullable<JobSpec['secrets']>>({ env: values(template) });
const namedFiles = each(fields<NonNullable<Workload['namedFiles']>[number]>({ url }));

const serviceSpec = fields<ServiceSpec>({
  ...program,
  secrets,
  namedFiles,
  health,
  hooks,
  model: fields({ url }),
  metrics: fields({ path }),
  imageVolumes: unlessOff(fields({ backup: unlessOff(backup) })),
});

/** Its variables and files have settings filled in. */
const workload = fields<Workload>({
  ...program,
  env: texts,
  namedFiles,
  files: each(fields({ data: text })),
  run: fields({ input: payload }),
  usedSecrets: fields({ env: values((): (string | { secret: string })[] => [hiddenText]) }),
});

export const revisionWithoutValues = fields<RevisionRow>({ spec: serviceSpec, message: withoutOutput });

/** The rules of an object, whose status then loses its quotes. */
function object<T extends { readonly status: object }>(rules: NoInfer<Rules<T>>): Rule<T> {
  const rule = fields<T>(rules);
  return (whole) => {
    const shown = rule(whole);
    return { ...shown, status: withoutOutput(shown.status) };
  };
}

export const withoutValues = {
  Service: object<ObjectOf['Service']>({
    spec: serviceSpec,
    status: fields({ hooks: each(fields({ actions })) }),
  }),
  Assignment: object<ObjectOf['Assignment']>({
    spec: fields({ workload, health, hooks, buildFailure: withoutOutput }),
  }),
  Job: object<ObjectOf['Job']>({ spec: fields({ ...program, secrets }) }),
  Run: object<ObjectOf['Run']>({
    spec: fields({ env: texts, args: words, input: payload }),
    status: fields({ output: payload }),
  }),
  Setting: object<ObjectOf['Setting']>({ spec: payload }),
  Event: object<ObjectOf['Event']>({ spec: fields({ message: withoutOutput }) }),
  Route: object<ObjectOf['Route']>({
    spec: fields({ url, requestHeaders: texts, forwardAuth: fields({ url, path }) }),
  }),
  Volume: object<ObjectOf['Volume']>({
    spec: fields({ backup }),
    // A restore that changes the version has the texts of settings.
    status: fields({ operation: fields({ version: fields({ changes: each(({ name }) => ({ name })) }) }) }),
  }),
  // Whoever knows the URL of a topic or a webhook can send to it.
  Channel: object<ObjectOf['Channel']>({
    spec: fields({
      ntfy: template,
      gotify: template,
      webhook: template,
      slack: template,
      discord: template,
      telegram: template,
      alertmanager: template,
      heartbeat: template,
      headers: values(template),
      email: fields({ password: template }),
    }),
  }),
  Alert: fields<ObjectOf['Alert']>({ spec: fields({ http: url }) }),
  Repository: fields<ObjectOf['Repository']>({
    spec: fields({ url, variables: values(template) }),
    status: fields({ deployments: withoutOutput, poll: withoutOutput }),
  }),
};
