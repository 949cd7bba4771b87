// Routes that write one object of a kind, in the form that all kinds share.

import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { SchemaName } from '../../../protocol/api/json-schemas.ts';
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

type Words = Pick<Route, 'summary' | 'description' | 'linked'>;

/** `outcome`: the description of the 204 response. */
export function deletion(
  kind: ObjectKind,
  words: Words,
  {
    access = 'developer',
    outcome = 'the object was deleted',
  }: { readonly access?: Route['access']; outcome?: string } = {},
): NamedRoute {
  return {
    method: 'delete',
    path: `/api/${collectionOf(kind)}/{name}`,
    access,
    tag: collectionOf(kind),
    ...words,
    headers: [ifMatch, idempotencyKey],
    responses: { 204: nothing(outcome) },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', ...submitting],
  };
}

/** Describes the PUT of an object whose content cannot be read back. */
export const sealedWrite = <Body extends BodyName>(
  kind: ObjectKind & SchemaName,
  body: Body,
  words: Words,
): NamedRoute<Body> => ({
  method: 'put',
  path: `/api/${collectionOf(kind)}/{name}`,
  access: 'developer',
  tag: collectionOf(kind),
  ...words,
  headers: [ifMatch, ifNoneMatch, idempotencyKey],
  body: { schema: body, required: true },
  responses: {
    200: objectResponse(kind, 'the object was updated'),
    201: objectResponse(kind, 'the object was created'),
  },
  errors: ['INVALID', 'PRECONDITION_FAILED', ...submitting],
});
