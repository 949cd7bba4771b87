// Binds handlers to the entries of routes (spec/route.ts). An entry supplies the method, the path, the role, and what a request may have:
// the keys of its query, its preconditions and the schema of its body.
//
// Why the handler reads the body itself: routes differ in what they check first, and some leave the body to the leader.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { assert } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import type { CommandBody, Origin } from '../../model/command.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import type { Preconditions } from '../../model/preconditions.ts';
import { deadlineOf } from '../../protocol/api/deadlines.ts';
import { type BodyName, bodySchemas } from '../../protocol/api/request-bodies.ts';
import type { View } from '../state/view.ts';
import { accepted, type ApiContext, sendWritten } from './context.ts';
import { forwardMsOf, serveWithin } from './deadline.ts';
import { passOn } from './pass-on.ts';
import {
  bodyTextOf,
  type FieldNames,
  optionalBodyOf,
  preconditionsOf,
  type Query,
  queryOf,
} from './request.ts';
import { type Guard, ifMatch, ifNoneMatch, type Route } from './spec/route.ts';
import { keylessOrigin, submit } from './submit.ts';
import type { Upgrade } from './upgrades.ts';

type ParameterNames<Path extends string> = Path extends `${string}{${infer Name}}${infer Rest}`
  ? Exclude<Name, 'path'> | ParameterNames<Rest>
  : never;

export type BodyOf<Name extends BodyName> = z.infer<(typeof bodySchemas)[Name]>;

/** This type lets the compiler follow a name to the output of its schema. */
const typedSchemas: { readonly [Name in BodyName]: z.ZodType<BodyOf<Name>> } = bodySchemas;

/** One request, as its handler gets it. The caller is already admitted. */
export interface Call<Path extends string = string, Body extends BodyName = BodyName> {
  readonly context: ApiContext;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  readonly params: Readonly<Record<ParameterNames<Path>, string>>;
  /** The current state of this peer, redacted for the caller. */
  readonly view: View;
  /** Returns `view` once it is as fresh as the query asks, and reports its freshness in the response headers. */
  readonly readView: () => Promise<View>;
  /** Throws MALFORMED for a key that the entry does not list. */
  readonly readQuery: () => Query<string>;
  /** Throws MALFORMED for a precondition that the entry does not list. */
  readonly readPreconditions: () => Preconditions;
  /** Parses the body with its schema. With `required: []`, the schema words the issues of missing keys. Throws MALFORMED, INVALID or BUSY. */
  readonly readBody: (names?: Pick<FieldNames, 'required'>) => Promise<BodyOf<Body>>;
  /** Checks only the keys of the body, for a handler that validates their values itself. An entry without a body allows no key. */
  readonly readFields: () => Promise<Readonly<Record<string, unknown>>>;
  /** Whether this peer is the leader, which holds the sessions of the agents. */
  readonly isLeader: () => boolean;
  /** Relays the response of the leader, which must begin by the deadline of the route. */
  readonly forward: () => Promise<FastifyReply>;
  /** Submits a command in the name of the caller, and throws its refusal. */
  readonly commit: (command: CommandBody) => Promise<ReturnType<typeof accepted>>;
  /** Submits a command that creates or updates an object, and responds with the object. */
  readonly write: (command: CommandBody) => Promise<FastifyReply>;
}

interface HandlerOptions {
  /** Sets up the parsers of a route whose body is not JSON or YAML, in a scope of its own. */
  readonly parsers?: (scope: FastifyInstance) => void;
}

export interface RequestHandler extends HandlerOptions {
  readonly kind: 'request';
  readonly route: Route;
  readonly serve: (
    context: ApiContext,
    request: FastifyRequest,
    reply: FastifyReply,
  ) => Promise<FastifyReply>;
}

export interface UpgradeHandler {
  readonly kind: 'upgrade';
  readonly route: Guard & Pick<Route, 'path'>;
  readonly upgrade: (...call: [...Parameters<Upgrade>, context: ApiContext]) => ReturnType<Upgrade>;
}

export type Handler = RequestHandler | UpgradeHandler;

/** Refuses a request with an unknown query before `serve` sees it. */
export function handle<Path extends string, Body extends BodyName = never>(
  route: Route<Path, Body>,
  serve: (call: NoInfer<Call<Path, Body>>) => Promise<FastifyReply>,
  options: HandlerOptions = {},
): Handler {
  const handler = handleUnchecked(route, (call) => {
    if (route.anyQuery !== true) call.readQuery();
    return serve(call);
  });
  return { ...handler, ...options };
}

/** For a write that is not an operation, and so would be done twice: it refuses an Idempotency-Key. */
export function handleKeyless<Path extends string, Body extends BodyName = never>(
  route: Route<Path, Body>,
  serve: (call: NoInfer<Call<Path, Body>>, origin: Origin) => Promise<FastifyReply>,
): Handler {
  return handleUnchecked(route, (call) => {
    const origin = keylessOrigin(call.request);
    call.readQuery();
    return serve(call, origin);
  });
}

/** For a handler that has other checks before that of the query, which it must read itself. */
export function handleUnchecked<Path extends string, Body extends BodyName = never>(
  route: Route<Path, Body>,
  serve: (call: NoInfer<Call<Path, Body>>) => Promise<FastifyReply>,
): RequestHandler {
  const { body, query = [], headers = [] } = route;
  const keys = query.map(({ name }) => name);
  const taken = { match: headers.includes(ifMatch), create: headers.includes(ifNoneMatch) };
  const deadline = deadlineOf(route.method, route.path);
  const respond: RequestHandler['serve'] = (context, request, reply) => {
    const view = context.viewOf(request.raw);
    const readFields = (names?: Pick<FieldNames, 'required'>): ReturnType<Call['readFields']> => {
      const text = body?.required === true ? bodyTextOf(request) : optionalBodyOf(request);
      return context.bodies.fields(text, { ...listFields(body?.schema), ...names });
    };
    return serve({
      context,
      request,
      reply,
      params: request.params as Call<Path>['params'], // The router matched this path.
      view,
      readView: async () => {
        await awaitFreshness(context, queryOf(request, keys).consistency, reply);
        return view;
      },
      readQuery: () => queryOf(request, keys),
      readPreconditions: () => preconditionsOf(request, taken),
      readFields,
      readBody: async (names) => {
        assert(body !== undefined, 'the entry has a body');
        const schema: z.ZodType<BodyOf<Body>> = typedSchemas[body.schema];
        return parseFields(schema, await readFields(names));
      },
      isLeader: () => context.controlPlane.controlTerm() !== undefined,
      forward: () => passOn(context, request, reply, forwardMsOf(deadline)),
      commit: async (command) => accepted((await submit(context, request, command)).result),
      write: async (command) => sendWritten(reply, await submit(context, request, command)),
    });
  };
  return {
    kind: 'request',
    route,
    serve: (context, request, reply) =>
      deadline === undefined
        ? respond(context, request, reply)
        : serveWithin(deadline, { context, request, reply }, async () => respond(context, request, reply)),
  };
}

/** Serves WebSockets at the path of an entry, or at one that only machines know and no entry describes. */
export function handleUpgrade(route: UpgradeHandler['route'], upgrade: UpgradeHandler['upgrade']): Handler {
  return { kind: 'upgrade', route, upgrade };
}

function listFields(name: BodyName | undefined): FieldNames {
  if (name === undefined) return { required: [], optional: [] };
  const schema: z.ZodType = bodySchemas[name];
  assert(schema instanceof z.ZodObject, 'a body with fields is an object');
  const shape: z.ZodRawShape = schema.shape;
  const keys = Object.keys(shape);
  // JSON Schemas get their `required` from the same property.
  return { required: keys.filter((key) => shape[key]?._zod.optin === undefined), optional: keys };
}

/** Reads are linearizable unless the client asks for a stale one. */
async function awaitFreshness(
  { controlPlane }: ApiContext,
  consistency: string | undefined,
  reply: FastifyReply,
): Promise<void> {
  if (consistency === undefined) await controlPlane.readBarrier();
  else if (consistency !== 'stale')
    throw new OrionError('MALFORMED', '"consistency" must be "stale" or omitted.');
  controlPlane.assertReadable();
  const { index, leader, lastContactMs } = controlPlane.freshness();
  reply.header('x-orion-index', index);
  reply.header('x-orion-leader', leader ?? '');
  if (lastContactMs !== undefined) reply.header('x-orion-last-contact-ms', Math.round(lastContactMs));
}
