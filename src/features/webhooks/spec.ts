// The OpenAPI entry of the webhook route.

import {
  idempotencyKey,
  type ResponseSpec,
  type Spec,
  textParameter,
  writing,
} from '../../server/api/spec/route.ts';

const names = (description: string, required: readonly string[]): ResponseSpec => ({
  description,
  content: {
    type: 'application/json',
    schema: {
      type: 'object',
      required,
      properties: { job: { type: 'string' }, run: { type: 'string' } },
    },
  },
});

export const webhookSpec = {
  deliver: {
    method: 'post',
    path: '/hooks/{name}',
    access: 'public',
    tag: 'hooks',
    summary: 'Start the job that has this webhook',
    description:
      'The caller authenticates with the secret of the webhook. The body becomes the standard input of the run. A replay returns 409, or 200 to GitLab.',
    headers: [
      textParameter('X-Orion-Secret', 'the secret; `Authorization: Bearer SECRET` works too'),
      textParameter('X-Hub-Signature-256', 'GitHub: `sha256=` and the HMAC of the body, in hex'),
      textParameter('X-Gitea-Signature', 'Gitea: the HMAC of the body, in hex'),
      textParameter('X-Gitlab-Token', 'GitLab: the secret'),
      textParameter('Webhook-Signature', 'Standard Webhooks, with Webhook-Id and Webhook-Timestamp'),
      { ...idempotencyKey, description: 'identifies a delivery that has no signature' },
    ],
    anyHost: true,
    binaryBody: '*/*',
    responses: {
      200: names('no run starts: the event is `ping`, or GitLab repeated a delivery', ['job']),
      201: names('the run was created', ['job', 'run']),
    },
    errors: ['UNAUTHENTICATED', 'NOT_FOUND', 'CONFLICT', ...writing],
  },
} as const satisfies Spec;
