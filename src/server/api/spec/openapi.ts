// The OpenAPI 3.1 document of the API: made of the table of routes, the table of errors and the schemas of the protocol.

import type { ErrorCode } from '../../../lib/errors.ts';
import type { Access } from '../../../model/security/roles.ts';
import { version } from '../../../model/version.ts';
import { errorMeanings } from '../../../protocol/api/error-meanings.ts';
import { type JsonSchema, jsonSchemas, schemaPath } from '../../../protocol/api/json-schemas.ts';
import { type ResponseSpec, errorsOf, type Parameter, type Route } from './route.ts';

/** As much of the form of OpenAPI as this document uses. */
export interface OpenApiDocument {
  readonly openapi: '3.1.0';
  readonly info: { readonly title: string; readonly version: string; readonly description: string };
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: {
    readonly schemas: Readonly<Record<string, JsonSchema>>;
    readonly securitySchemes: Readonly<Record<string, JsonSchema>>;
  };
}

export interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly description?: string;
  readonly tags: readonly string[];
  /** Empty: no token is needed. */
  readonly security: readonly Readonly<Record<string, readonly string[]>>[];
  /** The access that it requires in a secure cluster. */
  readonly 'x-orion-access': Access;
  readonly parameters: readonly (Parameter & {
    readonly in: 'path' | 'query' | 'header';
    readonly required: boolean;
  })[];
  readonly requestBody?: { readonly required: boolean; readonly content: Content };
  readonly responses: Readonly<Record<string, Response>>;
}

interface Response {
  readonly description: string;
  readonly headers?: Readonly<Record<string, { readonly description: string; readonly schema: JsonSchema }>>;
  readonly content?: Content;
  /** The codes that an error of this status may have. */
  readonly 'x-orion-codes'?: readonly ErrorCode[];
}

type Content = Readonly<Record<string, { readonly schema: JsonSchema }>>;

const description = [
  'Any peer serves any request. Reads are linearizable by default; reads and writes complete within 2 s.',
  'Errors are application/problem+json: 503 means that nothing was applied, 504 that it may have been.',
  'An unknown path returns 404 NOT_FOUND, and an unsupported method 405 METHOD_NOT_ALLOWED with an Allow header.',
  'Every GET route also accepts HEAD. Responses of this version have exactly the fields shown; later versions may add some.',
].join(' ');

export function openApiDocument(routes: readonly Route[]): OpenApiDocument {
  const paths: Record<string, Record<string, Operation>> = {};
  for (const route of routes)
    paths[route.path] = { ...paths[route.path], [route.method]: operationOf(route) };
  const schemas = jsonSchemas();
  return {
    openapi: '3.1.0',
    info: { title: 'orion', version, description },
    paths,
    components: {
      schemas: { ...schemas, Problem: withCodes(schemas.Problem, routes) },
      securitySchemes: { token: { type: 'http', scheme: 'bearer', bearerFormat: 'JWT' } },
    },
  };
}

function operationOf(route: Route): Operation {
  return {
    operationId: operationIdOf(route),
    summary: route.summary,
    ...(route.description === undefined ? {} : { description: route.description }),
    tags: [route.tag],
    security: route.access === 'public' ? [] : [{ token: [] }],
    'x-orion-access': route.access,
    parameters: [
      ...pathParameters(route.path),
      ...(route.query ?? []).map((one) => optional(one, 'query')),
      ...(route.headers ?? []).map((one) => optional(one, 'header')),
    ],
    ...(route.body === undefined
      ? {}
      : {
          requestBody: {
            required: route.body.required,
            content: {
              ...content('application/json', reference(route.body.schema)),
              ...content('application/yaml', reference(route.body.schema)),
            },
          },
        }),
    ...(route.binaryBody !== undefined && {
      requestBody: {
        required: true,
        content: content(route.binaryBody, { type: 'string', format: 'binary' }),
      },
    }),
    responses: responsesOf(route),
  };
}

function pathParameters(path: string): Operation['parameters'] {
  const names = [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => name);
  const schema = { type: 'string' };
  return names.map((name) => ({
    name,
    description: 'identifies the object',
    schema,
    in: 'path',
    required: true,
  }));
}

const optional = (
  { name, description, schema }: Parameter,
  place: 'query' | 'header',
): Operation['parameters'][number] => ({ name, description, schema, in: place, required: false });

const content = (type: string, schema: JsonSchema): Content => ({ [type]: { schema } });

const reference = (name: string): JsonSchema => ({ $ref: schemaPath(name) });

function responseOf({ description, content, headers = [] }: ResponseSpec): Response {
  return {
    description,
    ...(headers.length === 0
      ? {}
      : {
          headers: Object.fromEntries(
            headers.map(({ name, description, schema }) => [name, { description, schema }]),
          ),
        }),
    ...(content === undefined
      ? {}
      : {
          content: {
            [content.type]: {
              schema: typeof content.schema === 'string' ? reference(content.schema) : content.schema,
            },
          },
        }),
  };
}

/** One response for each status; an error with the status of a regular response becomes another content type of it. */
function responsesOf(route: Route): Record<string, Response> {
  const responses: Record<string, Response> = Object.fromEntries(
    Object.entries(route.responses).map(([status, response]) => [status, responseOf(response)]),
  );
  for (const code of errorsOf(route)) {
    const { status, title } = errorMeanings[code];
    const before = responses[status];
    responses[status] = {
      description: before === undefined ? title : `${before.description}; ${title}`,
      content: { ...before?.content, ...content('application/problem+json', reference('Problem')) },
      'x-orion-codes': [...(before?.['x-orion-codes'] ?? []), code],
    };
  }
  return responses;
}

/** `GET /api/services/{name}/logs` is getServicesNameLogs. */
function operationIdOf({ method, path }: Route): string {
  const words = path.split(/[^A-Za-z]+/).filter((word) => word !== '' && word !== 'api');
  return method + words.map((word) => word[0]?.toUpperCase() + word.slice(1)).join('');
}

/** Beside those of operations: of paths that have others, at the end of watches, and of what must never happen. */
const codesElsewhere: readonly ErrorCode[] = ['METHOD_NOT_ALLOWED', 'SLOW_WATCHER', 'INTERNAL'];

/** The codes of a response are listed in the tables, not in a schema. */
function withCodes(problem: JsonSchema, routes: readonly Route[]): JsonSchema {
  const { code, ...properties } = problem['properties'] as Readonly<Record<string, object>>;
  const codes = new Set([...routes.flatMap(errorsOf), ...codesElsewhere]);
  return { ...problem, properties: { ...properties, code: { ...code, enum: [...codes].toSorted() } } };
}
