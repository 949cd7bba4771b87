// The fields that the gateway reads from a request body, and its only two edits: the name of a fallback, and the request for usage in a stream.

import { conversationOf } from './affinity.ts';
import { invalidRequest } from './errors.ts';
import { decodeJson, type Field, formFields, jsonFields } from './fields.ts';
import { gatewayLimits } from './limits.ts';

export interface Payload {
  readonly model: string;
  /** The name of a field that asks the server for further models. */
  readonly fallbackField: string | undefined;
  /** Equal for all turns of a conversation. */
  readonly conversation: string | undefined;
  readonly isUsageAdded: boolean;
  /** The pieces of the body for a server of `model`. `isStrict`: without the request for usage. */
  bodyFor(model: string, isStrict?: boolean): readonly Buffer[];
}

/** Replaces `view`, which is a view of the body. */
interface Edit {
  readonly view: Buffer;
  readonly text: string;
}

const { fieldsMax, fieldBytesMax } = gatewayLimits;

/** OpenRouter's `models`, and LiteLLM's `fallbacks`, `context_window_fallbacks` and so on. A form names them as `models[]`. */
const fallbackFields = /^(models|(\w+_)?fallbacks)($|[.[])/iu;

export async function parsePayload(body: Buffer, path: string, contentType = ''): Promise<Payload> {
  const isForm = /^multipart\/form-data/i.test(contentType);
  const fields = await (isForm
    ? formFields(body, contentType, fieldsMax + 1)
    : jsonFields(body, fieldsMax + 1));
  if (fields.length > fieldsMax) throw invalidRequest(`A request can have at most ${fieldsMax} fields.`);
  const view = soleValue(fields, 'model');
  const model = isForm ? view?.toString('utf8', 0, fieldBytesMax) : decodeJson(view);
  if (view === undefined || typeof model !== 'string')
    throw invalidRequest('The request body must be a JSON object or a multipart form with a string "model".');
  const usage = !isForm && path.endsWith('/completions') ? usageEdits(fields) : [];
  return {
    model,
    fallbackField: fields.find(({ name }) => fallbackFields.test(name))?.name,
    conversation: isForm ? undefined : await conversationOf(fields),
    isUsageAdded: usage.length > 0,
    bodyFor: (name, isStrict = false) =>
      edited(body, [
        ...(isStrict ? [] : usage),
        ...(name === model ? [] : [{ view, text: isForm ? name : JSON.stringify(name) }]),
      ]),
  };
}

/** Servers differ in which duplicate they use, and some ignore case. A key could then reach a model that it may not use. */
function soleValue(fields: readonly Field[], wanted: string): Buffer | undefined {
  const [first, second] = fields.filter(({ name }) => name.toLowerCase() === wanted);
  if (second !== undefined) throw invalidRequest(`The request has more than one "${wanted}".`);
  return first?.name === wanted ? first.value : undefined;
}

/** A stream reports its tokens only on request. */
function usageEdits(fields: readonly Field[]): readonly Edit[] {
  const stream = soleValue(fields, 'stream');
  if (stream === undefined || decodeJson(stream) !== true) return [];
  const view = soleValue(fields, 'stream_options');
  if (view === undefined) return [{ view: stream, text: 'true,"stream_options":{"include_usage":true}' }];
  const options = decodeJson(view);
  if (typeof options !== 'object') throw invalidRequest('"stream_options" must be an object.');
  if (options !== null && 'include_usage' in options && options.include_usage === true) return [];
  return [{ view, text: JSON.stringify({ ...options, include_usage: true }) }];
}

function edited(body: Buffer, edits: readonly Edit[]): readonly Buffer[] {
  const pieces: Buffer[] = [];
  let from = 0;
  for (const { view, text } of edits.toSorted((a, b) => a.view.byteOffset - b.view.byteOffset)) {
    const start = view.byteOffset - body.byteOffset;
    pieces.push(body.subarray(from, start), Buffer.from(text));
    from = start + view.length;
  }
  return [...pieces, body.subarray(from)];
}
