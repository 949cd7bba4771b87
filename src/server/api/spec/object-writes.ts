// Routes that write one object of a kind, in the form that all kinds share.

import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { SchemaName } from '../../../protocol/api/json-schemas.ts';
import {
  idempotencyKey,
  ifMatch,
  ifNoneMatch,
  nothing,
  objectResponse,
  type Route,
  submitting,
} from './route.ts';

interface Words {
  readonly summary: string;
  readonly description?: string;
}

/** `outcome`: the description of the 204 response. */
export function deletion(
  kind: ObjectKind,
  words: Words,
  {
    access = 'developer',
    outcome = 'the object was deleted',
  }: { readonly access?: Route['access']; outcome?: string } = {},
): Route {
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

/** Of an object whose content cannot be read back. */
export const sealedWrite = (kind: ObjectKind & SchemaName, body: SchemaName, words: Words): Route => ({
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
