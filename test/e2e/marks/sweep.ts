// Calls every operation of the OpenAPI document as every caller, with the objects that the cluster has, and keeps the responses.

import { Agent, ClientRequest, type IncomingMessage } from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import { addressOfUrl } from '../../../src/lib/address.ts';
import type { Security } from '../../../src/lib/endpoint.ts';
import { includes, type Role, roles } from '../../../src/model/security/roles.ts';
import { connectSecurely } from '../../../src/platform/pki/dialling.ts';
import { openApiDocument, type Operation } from '../../../src/server/api/spec/openapi.ts';
import { routeTable } from '../../../src/server/route-table.ts';
import { until } from '../until.ts';
import type { Receipt } from './marks.ts';

export interface Caller {
  readonly who: string;
  /** The URL before `/api`. */
  readonly base: string;
  readonly security: Security;
  readonly token?: string;
  /** Absent for a caller without a role in the API. */
  readonly role?: Role;
}

export interface Response extends Receipt {
  readonly status: number;
}

export interface SweepOptions {
  readonly callers: readonly Caller[];
  /** The values of a parameter, by the path before it, such as `/api/services`. */
  readonly namesAt: (path: string) => readonly string[];
  /** By the name of a schema. Other bodies are derived from theirs. */
  readonly bodies: Readonly<Record<string, readonly unknown[]>>;
  /** A watch is read until it has sent this text. */
  readonly lastChange: string;
}

interface Call {
  readonly what: string;
  readonly method: string;
  readonly path: string;
  readonly body: unknown;
  readonly isUpgrade: boolean;
}

interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly minimum?: number;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
}

const document = openApiDocument(routeTable);

/** These cut callers off. */
const last = ['delete /api/hubs/{name}', 'delete /api/nodes/{name}', 'post /api/security/rotate'];

/** Reads come first, and deletions last. */
function rankOf(what: string, operation: Operation): number {
  if (what.startsWith('get ') || operation['x-orion-access'] === 'readonly') return 0;
  if (last.includes(what)) return 5 + last.indexOf(what);
  return (what.startsWith('delete ') ? 3 : 1) + Number(operation['x-orion-access'] === 'admin');
}

export const operations = Object.entries(document.paths)
  .flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      what: `${method} ${path}`,
      method,
      path,
      operation,
    })),
  )
  .toSorted((a, b) => rankOf(a.what, a.operation) - rankOf(b.what, b.operation));

/** With these, a watch sends all changes so far, and nothing waits for later ones. */
const fixedQuery: Readonly<Record<string, string>> = {
  kind: '*',
  from: '0',
  stats: 'false',
  follow: 'false',
  waitSeconds: '0',
};

const nameOf = (reference: string): string => reference.slice(reference.lastIndexOf('/') + 1);

function exampleOf(schema: Schema | undefined, name: string): unknown {
  if (schema?.$ref !== undefined) return exampleOf(document.components.schemas[nameOf(schema.$ref)], name);
  if (schema?.anyOf !== undefined) return exampleOf(schema.anyOf[0], name);
  if (schema?.enum !== undefined) return schema.enum[0];
  if (schema?.type === 'object')
    return Object.fromEntries(
      (schema.required ?? []).map((key) => [key, exampleOf(schema.properties?.[key], name)]),
    );
  if (schema?.type === 'array') return [];
  if (schema?.type === 'boolean') return false;
  return schema?.type === 'integer' || schema?.type === 'number' ? Math.max(1, schema.minimum ?? 1) : name;
}

/** A read gets every object, and a write the first. Each flag is tried by itself. */
function callsOf(
  { what, method, path, operation }: (typeof operations)[number],
  { namesAt, bodies }: SweepOptions,
): readonly Call[] {
  const [before = '', ...after] = path.split(/\/\{\w+\}/);
  const names = namesAt(before).slice(0, rankOf(what, operation) === 0 ? undefined : 1);
  const paths = after.length === 0 ? [path] : names.map((name) => path.replaceAll(/\{\w+\}/g, name));
  const query = operation.parameters.filter((one) => one.in === 'query');
  const fixed = query.flatMap(({ name }) => (name in fixedQuery ? `${name}=${fixedQuery[name]}` : []));
  const flags = query.filter(
    ({ name, schema }) => (schema as Schema).type === 'boolean' && !(name in fixedQuery),
  );
  const queries = [fixed, ...flags.map(({ name }) => fixed.concat(`${name}=true`))].map((pairs) =>
    pairs.length === 0 ? '' : `?${pairs.join('&')}`,
  );
  const schema: Schema | undefined = operation.requestBody?.content['application/json']?.schema;
  const sent =
    schema === undefined
      ? [undefined]
      : (bodies[nameOf(schema.$ref ?? '')] ?? [exampleOf(schema, names[0] ?? '')]);
  const upgrades =
    method === 'get' && /WebSocket/.test(`${operation.summary} ${operation.description}`)
      ? [false, true]
      : [false];
  return paths.flatMap((one) =>
    queries.flatMap((search) =>
      sent.flatMap((body) =>
        upgrades.map((isUpgrade) => ({ what, method, path: one + search, body, isUpgrade })),
      ),
    ),
  );
}

const upgradeHeaders = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': `${'A'.repeat(22)}==`,
};

async function send(caller: Caller, agent: Agent, call: Call, lastChange: string): Promise<Response> {
  const { what, method, path, body, isUpgrade } = call;
  const { origin, pathname, search } = new URL(caller.base + path);
  const headers = {
    ...(caller.token !== undefined && { authorization: `Bearer ${caller.token}` }),
    ...(body !== undefined && { 'content-type': 'application/json' }),
    ...(isUpgrade && upgradeHeaders),
  };
  const [response, content] = await new Promise<readonly [IncomingMessage, Readable]>((resolve, reject) => {
    new ClientRequest({ ...addressOfUrl(origin), method, path: pathname + search, headers, agent })
      .on('error', reject)
      .on('response', (one) => resolve([one, one]))
      .on('upgrade', (one, socket, head) => {
        socket.unshift(head);
        resolve([one, socket]);
      })
      .end(body === undefined ? undefined : JSON.stringify(body));
  });
  const status = response.statusCode ?? 0;
  const isWatch = what === 'get /api/watch';
  let text = '';
  // A tunnel is silent until its client speaks. Who may open one is checked by the status.
  if (status === 101 && !isWatch) content.destroy();
  else {
    for await (const chunk of content) {
      text += (chunk as Buffer).toString('latin1');
      if (isWatch && text.includes(lastChange)) break;
    }
  }
  const shown = Object.entries(response.headers).filter(([name]) => name !== 'date');
  return { who: caller.who, what, status, text: `${JSON.stringify(shown)} ${text}` };
}

class CallerAgent extends Agent {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    super({ keepAlive: true });
    this.#caller = caller;
  }

  override createConnection(): Duplex {
    return connectSecurely(this.#caller.security, addressOfUrl(new URL(this.#caller.base).origin));
  }
}

export async function sweep(options: SweepOptions): Promise<readonly Response[]> {
  const responses: Response[] = [];
  const agents = new Map(options.callers.map((caller) => [caller, new CallerAgent(caller)]));
  for (const entry of operations) {
    const calls = callsOf(entry, options);
    for (const [caller, agent] of agents) {
      // Refusals of a caller without credentials are delayed. test/api/access.test.ts checks them for each route.
      const isAnonymous = caller.token === undefined && caller.security.privateKey === undefined;
      if (isAnonymous && entry.operation['x-orion-access'] !== 'public') continue;
      // The object does not matter to a caller without the role.
      const needed = roles.find((role) => role === entry.operation['x-orion-access']);
      const lacksRole = needed !== undefined && (caller.role === undefined || !includes(caller.role, needed));
      for (const call of lacksRole ? calls.filter(({ path }) => path === calls[0]?.path).slice(0, 2) : calls)
        responses.push(
          await until(`${caller.who} has a response to ${call.path}`, () =>
            send(caller, agent, call, options.lastChange),
          ),
        );
    }
  }
  for (const agent of agents.values()) agent.destroy();
  return responses;
}
