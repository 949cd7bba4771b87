// The specification of a route, as data. Its registration, its guards, the OpenAPI document and the contract tests are derived from it.
//
// T1. A route that is served has an entry, and an entry is served: otherwise the peer does not start (router.ts).
// T2. A route sends only the responses that its entry lists (test/contract validates every response against it).
// T3. A route responds within `limits.requestMs`, unless src/protocol/api/deadlines.ts gives it longer.

import type { ErrorCode } from '../../../lib/errors.ts';
import type { Access } from '../../../model/security/roles.ts';
import { changesNothing, deadlineOf } from '../../../protocol/api/deadlines.ts';
import type { JsonSchema, SchemaName } from '../../../protocol/api/json-schemas.ts';
import type { BodyName } from '../../../protocol/api/request-bodies.ts';
import { servingLimits } from '../limits.ts';

export interface Route<Path extends string = string, Body extends BodyName = BodyName> {
  readonly method: 'get' | 'put' | 'post' | 'delete';
  /** The path as OpenAPI writes it: `{name}` is a parameter, and a final `{path}` may contain slashes. */
  readonly path: Path;
  readonly tag: string;
  /** The access that it requires in a secure cluster. */
  readonly access: Access;
  /** A hub may call it on a member through their link, with a role that `access` permits. All other routes are refused there. */
  readonly linked?: true;
  /** It gives out or accepts a credential that outlives the caller's own, so the session of a phone may not call it. */
  readonly grantsAccess?: true;
  readonly summary: string;
  readonly description?: string;
  readonly query?: readonly Parameter[];
  readonly headers?: readonly Parameter[];
  readonly body?: { readonly schema: Body; readonly required: boolean };
  /** The media type of a body that is not JSON or YAML. */
  readonly binaryBody?: string;
  /** The keys are statuses. */
  readonly responses: Readonly<Record<number, ResponseSpec>>;
  /** These add to the codes that every route has: see {@link errorsOf}. */
  readonly errors: readonly ErrorCode[];
  /** The query is not looked at, so that whatever probes send is taken. */
  readonly anyQuery?: true;
  /** Served under any Host and Origin, also in an insecure cluster: the route authenticates its callers itself. */
  readonly anyHost?: true;
  /** The body may have `Content-Encoding: gzip`. */
  readonly acceptsGzip?: true;
}

/** The part of an entry that decides who may call it. */
export type Guard = Pick<Route, 'access' | 'linked' | 'grantsAccess'>;

/** Entries by the names under which their handlers refer to them, in the order of the OpenAPI document. Write it `as const`. */
export type Spec = Readonly<Record<string, Route>>;

/** An entry whose path has the parameter `name`. */
export type NamedRoute<Body extends BodyName = never> = Route<`${string}/{name}${string}`, Body>;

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
  const { method, path } = route;
  const isSlowWrite = deadlineOf(method, path) !== undefined && !changesNothing(method, path);
  const codes = [
    ...(['FORBIDDEN', 'LOCKED'] as const),
    ...(route.access === 'public' ? [] : (['UNAUTHENTICATED'] as const)),
    ...(['TIMEOUT', 'HEADERS_TOO_LARGE', 'RATE_LIMITED', 'LEVEL_TOO_LOW'] as const),
    // A peer sends these when it has too many connections, or stops.
    ...(['BUSY', 'NO_LEADER'] as const),
    ...(route.anyQuery === true ? [] : (['MALFORMED'] as const)),
    ...(route.method === 'get' ? [] : (['TOO_LARGE', 'UNSUPPORTED_MEDIA_TYPE'] as const)),
    ...(route.body === undefined ? [] : (['INVALID'] as const)),
    ...route.errors,
    ...(isSlowWrite ? (['OUTCOME_UNKNOWN'] as const) : []),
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
  headers: [textParameter('ETag', 'the resourceVersion, in quotes')],
});

export const listResponse = (schema: SchemaName, description: string): ResponseSpec => ({
  ...jsonResponse(schema, description),
  headers: [textParameter('ETag', 'a weak ETag of the objects on this page')],
});

/** The response to a read whose If-None-Match names the current version. */
export const unchangedResponse: ResponseSpec = {
  description: 'not modified: the ETag in If-None-Match still matches',
  headers: [textParameter('ETag', 'the same')],
};

export const nothing = (description: string): ResponseSpec => ({ description });

export const textResponse = (description: string): ResponseSpec => ({
  description,
  content: { type: 'text/plain', schema: { type: 'string' } },
});

/** The responses of a route that takes only WebSockets. */
export const upgradeResponses = { 200: textResponse('never sent: a successful upgrade returns 101') };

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
    textParameter('X-Orion-Leader', 'id of the leader; empty when none is known'),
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

export const countParameter = (
  name: string,
  description: string,
  maximum: number,
  minimum = 0,
): Parameter => ({
  name,
  description,
  schema: { type: 'integer', minimum, maximum },
});

export function textParameter(name: string, description: string): Parameter {
  return { name, description, schema: { type: 'string' } };
}

export const versionParameter = (name: string, description: string): Parameter => ({
  name,
  description,
  schema: { type: 'string', pattern: '^[0-9]{1,15}$' },
});

export const consistency: Parameter = {
  name: 'consistency',
  description:
    'stale: read this peer’s local state without waiting; default: linearizable, including every write acknowledged before the request',
  schema: { type: 'string', enum: ['stale'] },
};

export const at = versionParameter(
  'at',
  'read the state at this resourceVersion; 410 if it is no longer available',
);

export const paging: readonly Parameter[] = [
  countParameter('limit', 'maximum number of items; default: all', servingLimits.listLimitMax, 1),
  textParameter(
    'continue',
    'the continue value of the previous page; returns the next page at the same version',
  ),
];

export const labelSelector = textParameter(
  'labelSelector',
  'comma-separated terms that must all match: a=b, a!=b, a in (b,c), a notin (b,c), a, !a',
);

export const fieldSelector = textParameter(
  'fieldSelector',
  'comma-separated terms that must all match: spec.node=x, status.state!=x, with any path of the object',
);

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

export const knownTag = textParameter(
  'If-None-Match',
  'comma-separated ETags of earlier responses, or *; 304 if one still matches',
);

export const idempotencyKey: Parameter = {
  name: 'Idempotency-Key',
  description:
    'identifies this request among the last 100,000 writes: a retry gets the original response, and is not applied again',
  schema: { type: 'string', pattern: '^[!-~]{1,128}$' },
};

// ── Errors ───────────────────────────────────────────────────────────────────────────────────────────────

/** A request that needs the leader may fail with these. Nothing was applied. */
export const unavailable = ['NO_LEADER', 'NO_QUORUM', 'BUSY'] as const satisfies readonly ErrorCode[];

/** A write may fail with these. */
export const writing = [...unavailable, 'OUTCOME_UNKNOWN'] as const satisfies readonly ErrorCode[];

/** A submitted command may fail with these. */
export const submitting = [
  ...writing,
  'CONFLICT',
  'IDEMPOTENCY_EXPIRED',
  'IDEMPOTENCY_MISMATCH',
] as const satisfies readonly ErrorCode[];
