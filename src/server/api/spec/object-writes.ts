// Routes that write one object of a kind, in the form that all kinds share.

import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { BodyName } from '../../../protocol/api/request-bodies.ts';
import {
  idempotencyKey,
  ifMatch,
  ifNoneMatch,
  type NamedRoute,
  nothing,
  objectResponse,
  type Route,
  submitting,
} from './route.ts';

/** What an entry says beyond the form that it shares. Unless it says otherwise, it needs the role developer and is not linked. */
type About<Body extends BodyName = never> = Pick<Route, 'summary'> &
  Partial<Omit<NamedRoute<Body>, 'method' | 'path'>>;

const describeKind = (kind: ObjectKind, suffix = ''): Pick<NamedRoute, 'path' | 'access' | 'tag'> => ({
  path: `/api/${collectionOf(kind)}/{name}${suffix}`,
  access: 'developer',
  tag: collectionOf(kind),
});

export const deletion = (kind: ObjectKind, about: About): NamedRoute => ({
  ...describeKind(kind),
  method: 'delete',
  headers: [ifMatch, idempotencyKey],
  responses: { 204: nothing('the object was deleted') },
  errors: ['NOT_FOUND', 'PRECONDITION_FAILED', ...submitting],
  ...about,
});

export const writtenResponses = (kind: ObjectKind): Route['responses'] => ({
  200: objectResponse(kind, 'the object was updated'),
  201: objectResponse(kind, 'the object was created'),
});

/** Describes the PUT that creates or replaces an object. */
export const replacement = <Body extends BodyName>(
  kind: ObjectKind,
  body: Body,
  about: About,
): NamedRoute<Body> => ({
  ...describeKind(kind),
  method: 'put',
  headers: [ifMatch, ifNoneMatch, idempotencyKey],
  responses: writtenResponses(kind),
  errors: ['INVALID', 'PRECONDITION_FAILED', ...submitting],
  ...about,
  body: { schema: body, required: true },
});

/** Describes `POST /api/COLLECTION/{name}/VERB`, which submits a command. */
export const action = <Body extends BodyName = never>(
  kind: ObjectKind,
  verb: string,
  about: About<Body> & Pick<Route, 'responses'>,
): NamedRoute<Body> => ({
  ...describeKind(kind, `/${verb}`),
  method: 'post',
  headers: [idempotencyKey],
  errors: ['NOT_FOUND', 'INVALID', ...submitting],
  ...about,
});

/** Describes an action that takes If-Match, and responds with the object. */
export const update = <Body extends BodyName = never>(
  kind: ObjectKind,
  verb: string,
  about: About<Body>,
): NamedRoute<Body> =>
  action(kind, verb, {
    headers: [ifMatch, idempotencyKey],
    responses: { 200: objectResponse(kind, `the updated ${kind.toLowerCase()}`) },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
    ...about,
  });
