// Finds an Ollama that has none of the models which its service offers. It would respond to every request with 404.

import { z } from 'zod';
import { parseJson } from '../../src/lib/json.ts';
import type { BufferedResponse } from '../../src/platform/net/request.ts';

const tagsSchema = z.object({ models: z.array(z.object({ name: z.string() })).nullable() });

/** Ollama passes these models on to its own servers, without a download. */
const cloudModel = /:(?:[^/]*-)?cloud$/i;

/** Ollama's names are `HOST/NAMESPACE/MODEL:TAG` in any case, with defaults for all but the model. */
function fullName(name: string): string {
  const lower = name.toLowerCase().replace(/^\w+:\/\/|:local$/g, '');
  const tagged = /:[^/]*$/.test(lower) ? lower : `${lower}:latest`;
  const parts = tagged.split('/');
  return [...['registry.ollama.ai', 'library'].slice(0, Math.max(0, 3 - parts.length)), ...parts].join('/');
}

/** False for other servers. `get` requests a path of the server. */
export async function isOllamaWithout(
  names: readonly string[],
  get: (path: string) => Promise<BufferedResponse>,
): Promise<boolean> {
  if (names.length === 0 || names.some((name) => cloudModel.test(name))) return false;
  const tags = tagsSchema.safeParse(parseJson((await get('/api/tags')).text));
  if (!tags.success) return false;
  const pulled = new Set(tags.data.models?.map(({ name }) => fullName(name)));
  if (names.some((name) => pulled.has(fullName(name)))) return false;
  // Other servers imitate this API and accept any name. Unlike Ollama, they have a web page.
  return !/html/i.test((await get('/')).headers['content-type'] ?? '');
}
