// Real counterparts for tests of models: llama-server with a tiny model, and the official OpenAI client.
// `.ci/install` puts llama.cpp below ORION_TEST_PROGRAMS.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import OpenAI from 'openai';
import { projectRoot } from '../e2e/program.ts';
import { tinyGguf } from './gguf.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
export const llamaServer = join(programs, 'llama/bin/llama-server');

export const hasLlama = existsSync(llamaServer);

interface LlamaOptions {
  /** Default 2. Each has a context of 16,384 tokens. */
  readonly slots?: number;
  /** Default `${port}`. */
  readonly port?: number;
  readonly args?: readonly string[];
}

/** Serves chat and embeddings from the model file `weights`, on loopback and with one thread. */
export function llamaCommand(weights: string, { slots = 2, port, args = [] }: LlamaOptions = {}): string[] {
  const flags = `--host 127.0.0.1 --port ${port ?? '${port}'} -np ${slots} -c ${slots * 16_384} -t 1 -tb 1`;
  const modes = '--temp 0 --embeddings --pooling mean --no-warmup -fa off';
  return [llamaServer, '-m', weights, ...`${flags} ${modes}`.split(' '), ...args];
}

interface ServiceOptions extends LlamaOptions {
  /** Default `I am NAME`. */
  readonly says?: string;
  /** Further fields of `model`. */
  readonly model?: object;
  /** Further fields of the service. */
  readonly more?: object;
}

/** The manifest entry of a service that serves the model `name`. Writes the model file into `directory`. */
export function llamaService(directory: string, name: string, options: ServiceOptions = {}): object {
  const weights = join(directory, `${name}.gguf`);
  // A running server has the file mapped.
  if (!existsSync(weights)) writeFileSync(weights, tinyGguf(options.says ?? `I am ${name}`));
  return {
    name,
    path: directory,
    command: llamaCommand(weights, options),
    ports: [{ name: 'http' }],
    health: { ready: { http: '/health', everySeconds: 0.2, timeoutSeconds: 30 } },
    model: { names: [name], slots: options.slots ?? 2, ...options.model },
    ...options.more,
  };
}

/** A client of the endpoint at `origin`. It never retries, so tests see every failure. */
export function openaiClient(origin: string, apiKey = 'none'): OpenAI {
  return new OpenAI({ baseURL: `${origin}/v1`, apiKey, maxRetries: 0 });
}

/** The reply of `model` to one message. */
export async function reply(client: OpenAI, model: string, content = 'Hello'): Promise<string | undefined> {
  const { choices } = await client.chat.completions.create({ model, messages: [{ role: 'user', content }] });
  return choices[0]?.message.content?.trim();
}
