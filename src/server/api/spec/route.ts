// The specification of a route, as data. The OpenAPI document, its page and the contract tests are derived from it.
//
// T1. A route that is served has an entry, and an entry is served (test/api/openapi.test.ts).
// T2. A route sends only the responses that its entry lists (test/contract validates every response against it).

import type { ErrorCode } from '../../../lib/errors.ts';
import type { Access } from '../../../model/security/roles.ts';
import type { JsonSchema, SchemaName } from '../../../protocol/api/json-schemas.ts';
import { servingLimits } from '../limits.ts';

export interface Route {
  readonly method: 'get' | 'put' | 'post' | 'delete';
  /** As OpenAPI writes it: `{name}` is a parameter. */
  readonly path: string;
  readonly tag: string;
  /** The access that it requires in a secure cluster. */
  readonly access: Access;
  /** What it does, in a few words. */
  readonly summary: string;
  /** More of it, in sentences. */
  readonly description?: string;
  readonly query?: readonly Parameter[];
  readonly headers?: readonly Parameter[];
  readonly body?: { readonly schema: SchemaName; readonly required: boolean };
  /** Type of a body that is no text. */
  readonly binaryBody?: string;
  /** By status. */
  readonly responses: Readonly<Record<number, ResponseSpec>>;
  /** Beside those that every route has: see {@link errorsOf}. */
  readonly errors: readonly ErrorCode[];
  /** The query is not looked at, so that whatever probes send is taken. */
  readonly anyQuery?: true;
  /** Served under any Host and Origin, also in an insecure cluster: the route authenticates its callers itself. */
  readonly anyHost?: true;
  /** The body may have `Content-Encoding: gzip`. */
  readonly acceptsGzip?: true;
}

export interface Parameter {
  readonly name: string;
  readonly description: string;
  readonly schema: JsonSchema;
}

export interface ResponseSpec {
  readonly description: string;
  /** Absent: no body. */
  readonly content?: { readonly type: string; readonly schema: SchemaName | JsonSchema };
  readonly headers?: readonly Parameter[];
}

/** Every code that the route may respond with. */
export function errorsOf(route: Route): readonly ErrorCode[] {
  const codes = [
    ...(['FORBIDDEN', 'LOCKED'] as const),
    ...(route.access === 'public' ? [] : (['UNAUTHENTICATED'] as const)),
    ...(['TIMEOUT', 'HEADERS_TOO_LARGE', 'RATE_LIMITED'] as const),
    // Of a peer that is full of connections, or stops.
    ...(['BUSY', 'NO_LEADER'] as const),
    ...(route.anyQuery === true ? [] : (['MALFORMED'] as const)),
    ...(route.method === 'get' ? [] : (['TOO_LARGE', 'UNSUPPORTED_MEDIA_TYPE'] as const)),
    ...route.errors,
  ] as const;
  return [...new Set(codes)];
}

// ── Responses ────────────────────────────────────────────────────────────────────────────────────────────

export const jsonResponse = (schema: SchemaName, description: string): ResponseSpec => ({
  description,
  content: { type: 'application/json', schema },
});

export const objectResponse = (schema: SchemaName, description: string): ResponseSpec => ({
  ...jsonResponse(schema, description),
  headers: [{ name: 'ETag', description: 'the resourceVersion, in quotes', schema: { type: 'string' } }],
});

export const listResponse = (schema: SchemaName, description: string): ResponseSpec => ({
  ...jsonResponse(schema, description),
  headers: [
    { name: 'ETag', description: 'a weak ETag of the objects on this page', schema: { type: 'string' } },
  ],
});

/** To a read whose If-None-Match names what there is. */
export const unchangedResponse: ResponseSpec = {
  description: 'not modified: the ETag in If-None-Match still matches',
  headers: [{ name: 'ETag', description: 'the same', schema: { type: 'string' } }],
};

export const nothing = (description: string): ResponseSpec => ({ description });

/** `response`, with the freshness headers. */
export const fresh = (response: ResponseSpec): ResponseSpec => ({
  ...response,
  headers: [
    ...(response.headers ?? []),
    {
      name: 'X-Orion-Index',
      description: 'the last log index that this peer had applied',
      schema: { type: 'integer' },
    },
    {
      name: 'X-Orion-Leader',
      description: 'id of the leader; empty when none is known',
      schema: { type: 'string' },
    },
    {
      name: 'X-Orion-Last-Contact-Ms',
      description: 'milliseconds since this peer last heard from a leader; 0 on the leader, absent if never',
      schema: { type: 'integer' },
    },
  ],
});

// ── Parameters ───────────────────────────────────────────────────────────────────────────────────────────

export const flagParameter = (name: string, description: string): Parameter => ({
  name,
  description: `${description}; default: false`,
  schema: { type: 'boolean' },
});

export const countParameter = (name: string, description: string, maximum: number): Parameter => ({
  name,
  description,
  schema: { type: 'integer', minimum: 0, maximum },
});

export const consistency: Parameter = {
  name: 'consistency',
  description:
    'stale: read this peer’s local state without waiting; default: linearizable, including every write acknowledged before the request',
  schema: { type: 'string', enum: ['stale'] },
};

export const at: Parameter = {
  name: 'at',
  description: 'read the state at this resourceVersion; 410 if it is no longer available',
  schema: { type: 'string', pattern: '^[0-9]{1,15}$' },
};

export const paging: readonly Parameter[] = [
  {
    name: 'limit',
    description: 'maximum number of items; default: all',
    schema: { type: 'integer', minimum: 1, maximum: servingLimits.listLimitMax },
  },
  {
    name: 'continue',
    description: 'the continue value of the previous page; returns the next page at the same version',
    schema: { type: 'string' },
  },
];

export const labelSelector: Parameter = {
  name: 'labelSelector',
  description: 'comma-separated terms that must all match: a=b, a!=b, a in (b,c), a notin (b,c), a, !a',
  schema: { type: 'string' },
};

export const fieldSelector: Parameter = {
  name: 'fieldSelector',
  description:
    'comma-separated terms that must all match: spec.node=x, status.state!=x, with any path of the object',
  schema: { type: 'string' },
};

export const ifMatch: Parameter = {
  name: 'If-Match',
  description: 'the ETag that the object must have, or * for any; otherwise 412',
  schema: { type: 'string', pattern: '^(\\*|(W/)?"[!#-~]*")$' },
};

export const ifNoneMatch: Parameter = {
  name: 'If-None-Match',
  description: '*: the object must not exist; otherwise 412',
  schema: { type: 'string', enum: ['*'] },
};

/** Of reads. */
export const knownTag: Parameter = {
  name: 'If-None-Match',
  description: 'comma-separated ETags of earlier responses, or *; 304 if one still matches',
  schema: { type: 'string' },
};

export const idempotencyKey: Parameter = {
  name: 'Idempotency-Key',
  description:
    'identifies this request among the last 100,000 writes: a retry gets the original response, and is not applied again',
  schema: { type: 'string', pattern: '^[!-~]{1,128}$' },
};

// ── Errors ───────────────────────────────────────────────────────────────────────────────────────────────

/** Of what asks the cluster: certainly nothing was applied. */
export const unavailable = ['NO_LEADER', 'NO_QUORUM', 'BUSY'] as const satisfies readonly ErrorCode[];

/** Of what is written. */
export const writing = [
  ...unavailable,
  'OUTCOME_UNKNOWN',
  'LEVEL_TOO_LOW',
] as const satisfies readonly ErrorCode[];

/** Of what a command writes. CONFLICT also where a leader of an older version does not know it. */
export const submitting = [
  ...writing,
  'CONFLICT',
  'IDEMPOTENCY_EXPIRED',
  'IDEMPOTENCY_MISMATCH',
] as const satisfies readonly ErrorCode[];
