// The requests that the gateway forwards. Servers have more under `/v1`, such as fine-tuning, files and the loading of adapters, and an
// external one gets the cluster's own key with each request. So a path must be one of these byte for byte: no other spelling passes.

import { invalidRequest, ModelError } from './errors.ts';

const inferencePaths: ReadonlySet<string> = new Set([
  '/v1/audio/speech',
  '/v1/audio/transcriptions',
  '/v1/audio/translations',
  '/v1/chat/completions',
  '/v1/chat/completions/input_tokens',
  '/v1/chat/moderations',
  '/v1/classify',
  '/v1/completions',
  '/v1/detokenize',
  '/v1/embed',
  '/v1/embeddings',
  '/v1/fim/completions',
  '/v1/images/edits',
  '/v1/images/generations',
  '/v1/images/variations',
  '/v1/infill',
  '/v1/messages',
  '/v1/messages/count_tokens',
  '/v1/moderations',
  '/v1/ocr',
  '/v1/pooling',
  '/v1/rerank',
  '/v1/reranking',
  '/v1/responses',
  '/v1/responses/compact',
  '/v1/responses/input_tokens',
  '/v1/score',
  '/v1/tokenize',
]);

/** The path of `target`. Throws a ModelError unless the request may be forwarded. */
export function inferencePathOf(method: string, target: string): string {
  const [path = ''] = target.split('?', 1);
  if (method !== 'POST' || !inferencePaths.has(path)) {
    const message =
      'This endpoint serves GET /v1/models, and POST for inference, such as /v1/chat/completions. The base URL must end in /v1.';
    throw new ModelError(404, 'unknown_url', message);
  }
  // Some servers prefer it to the model in the body, which is the one that the key was checked for.
  const query = new URLSearchParams(target.slice(path.length).replaceAll(';', '&'));
  if ([...query.keys()].some((name) => name.toLowerCase() === 'model'))
    throw invalidRequest('Name the model in the request body, not in the URL.');
  return path;
}
