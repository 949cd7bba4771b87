// `hooks` in manifests: their short forms, the rules that join fields, and what is stored of them.
//
//   beforeStart: node migrate.js                     one command, as in `command`
//   beforeStart: [node, migrate.js]                  the same
//   beforeStart: { command: node migrate.js, retries: 2 }
//   beforeStart: [{ command: node migrate.js }, { http: https://example.org/ready }]   several, one after the other

import { isRaw, type Raw } from '../documents/raw.ts';
import type { ValuePath } from '../documents/yaml-value.ts';
import {
  type HookAction,
  hookDefaults,
  hookNames,
  type HookRequest,
  type Hooks,
  methodDefault,
} from '../services/hooks.ts';
import type { RuleIssue } from './service-rules.ts';

type Form = (value: unknown, path: ValuePath) => unknown;

/** Conversions shared with the rest of the manifest. */
export interface FormTools {
  readonly text: Form;
  readonly words: Form;
  readonly pairs: Form;
  readonly whole: Form;
  readonly object: (value: unknown, path: ValuePath, fields: Readonly<Record<string, Form>>) => unknown;
  readonly refuse: (path: ValuePath, message: string) => void;
}

/** Every hook as a list of actions. */
export const hookForms = (tools: FormTools): Readonly<Record<string, Form>> =>
  Object.fromEntries(hookNames.map((name) => [name, (given, path) => actionsOf(given, path, tools)]));

function actionsOf(given: unknown, path: ValuePath, tools: FormTools): unknown {
  if (given === undefined) return given;
  if (!Array.isArray(given)) return [actionOf(given, path, tools)];
  if (given.length === 0) return undefined;
  const isList = given.some((item) => typeof item === 'object');
  if (isList) return given.map((item: unknown, at) => actionOf(item, [...path, at], tools));
  const [program] = given as readonly unknown[];
  if (typeof program === 'string' && /\s/.test(program.trim())) {
    const message = `these are the words of one command, whose program would be "${program}": write each step as - command: ${program}`;
    tools.refuse(path, message);
    return undefined;
  }
  return [actionOf(given, path, tools)];
}

function actionOf(given: unknown, path: ValuePath, tools: FormTools): unknown {
  if (!isRaw(given)) {
    const [program] = Array.isArray(given) ? (given as readonly unknown[]) : [given];
    if (typeof program === 'string' && /^https?:/.test(program)) {
      tools.refuse(path, `it would be a command: write { http: ${JSON.stringify(program)} }`);
    }
    return given === null ? given : { command: tools.words(given, path) };
  }
  return tools.object(given, path, {
    command: tools.words,
    http: (http, at) => requestOf(http, at, tools),
    timeoutSeconds: tools.whole,
    retries: tools.whole,
  });
}

function requestOf(given: unknown, path: ValuePath, { text, pairs, object }: FormTools): unknown {
  if (typeof given === 'string') return { url: given };
  return object(given, path, {
    url: text,
    method: (method) => (typeof method === 'string' ? method.toUpperCase() : method),
    headers: pairs,
    body: (body, at) => (typeof body === 'object' ? JSON.stringify(body) : text(body, at)),
  });
}

/** Validates the long form. */
export function hookIssues({ hooks }: Raw): readonly RuleIssue[] {
  if (!isRaw(hooks)) return [];
  return hookNames.flatMap((name) => {
    const actions = hooks[name];
    if (!Array.isArray(actions)) return [];
    return actions.flatMap((action: unknown, at) =>
      actionIssues(action).map(({ path, message }) => ({ path: ['hooks', name, at, ...path], message })),
    );
  });
}

function actionIssues(action: unknown): readonly RuleIssue[] {
  if (!isRaw(action)) return [];
  const { command, http } = action;
  if ((command === undefined) === (http === undefined)) {
    return [{ path: [], message: 'requires exactly one of command and http' }];
  }
  if (!isRaw(http)) return [];
  const { url, method, body, headers } = http;
  const issues: RuleIssue[] = [];
  if (typeof url === 'string' && !isAddress(url)) {
    issues.push({ path: ['http', 'url'], message: 'must begin with http:// or https://' });
  }
  if (body !== undefined && (method === 'GET' || method === 'HEAD')) {
    issues.push({ path: ['http', 'body'], message: `a ${method} request cannot have a body` });
  }
  const texts = [url, body, ...(isRaw(headers) ? Object.values(headers) : [])];
  const names = (opening: string): boolean =>
    texts.some((text) => typeof text === 'string' && text.includes(opening));
  if (names('${settings.')) {
    const message =
      'settings can only be used in env: give the service a variable that holds it, and write ${NAME} here';
    issues.push({ path: ['http'], message });
  }
  if (names('${secrets.')) {
    const message =
      'requests cannot use secrets: write a command, which finds them in variables of the service';
    issues.push({ path: ['http'], message });
  }
  return issues;
}

/** A URL that begins with a variable is validated once its value is known. */
const isAddress = (url: string): boolean =>
  /^\$\{\w+\}/.test(url) || (/^https?:/i.test(url) && URL.canParse(url.replaceAll(/\$\{\w+\}/g, '1')));

/** Omits defaults. Undefined if nothing is left. */
export function storedHooks(hooks: Hooks | undefined): Hooks | undefined {
  const stored = Object.entries(hooks ?? {}).flatMap(([name, actions]) =>
    actions === undefined || actions.length === 0 ? [] : [[name, actions.map(storedAction)]],
  );
  return stored.length === 0 ? undefined : Object.fromEntries(stored);
}

function storedAction({ command, http, timeoutSeconds, retries }: HookAction): HookAction {
  return {
    ...(command !== undefined && { command }),
    ...(http !== undefined && { http: storedRequest(http) }),
    ...(timeoutSeconds !== undefined && timeoutSeconds !== hookDefaults.timeoutSeconds && { timeoutSeconds }),
    ...(retries !== undefined && retries !== hookDefaults.retries && { retries }),
  };
}

function storedRequest({ url, method, headers = {}, body }: HookRequest): HookRequest {
  return {
    url,
    ...(method !== undefined && method !== methodDefault && { method }),
    ...(Object.keys(headers).length > 0 && { headers }),
    ...(body !== undefined && { body }),
  };
}
