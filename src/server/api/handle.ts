// Binds handlers to the entries of routes (spec/route.ts). An entry supplies the method, the path, the role and the schema of the body.
//
// Why the handler reads the body itself: routes differ in what they check first, and some leave the body to the leader.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { assert } from '../../lib/assert.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { type BodyName, bodySchemas } from '../../protocol/api/request-bodies.ts';
import type { ApiContext } from './context.ts';
import { bodyTextOf, type FieldNames, optionalBodyOf } from './request.ts';
import type { Guard, Route } from './spec/route.ts';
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
  /** Parses the body with its schema. With `required: []`, the schema words the issues of missing keys. Throws MALFORMED, INVALID or BUSY. */
  readonly readBody: (names?: Pick<FieldNames, 'required'>) => Promise<BodyOf<Body>>;
  /** Checks only the keys of the body, for a handler that validates their values itself. An entry without a body allows no key. */
  readonly readFields: () => Promise<Readonly<Record<string, unknown>>>;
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

export function handle<Path extends string, Body extends BodyName = never>(
  route: Route<Path, Body>,
  serve: (call: NoInfer<Call<Path, Body>>) => Promise<FastifyReply>,
  options: HandlerOptions = {},
): Handler {
  const { body } = route;
  return {
    ...options,
    kind: 'request',
    route,
    serve(context, request, reply) {
      const readFields = (names?: Pick<FieldNames, 'required'>): ReturnType<Call['readFields']> => {
        const text = body?.required === true ? bodyTextOf(request) : optionalBodyOf(request);
        return context.bodies.fields(text, { ...listFields(body?.schema), ...names });
      };
      return serve({
        context,
        request,
        reply,
        params: request.params as Call<Path>['params'], // The router matched this path.
        readFields,
        readBody: async (names) => {
          assert(body !== undefined, 'the entry has a body');
          const schema: z.ZodType<BodyOf<Body>> = typedSchemas[body.schema];
          return parseFields(schema, await readFields(names));
        },
      });
    },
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
