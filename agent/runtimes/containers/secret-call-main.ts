// A short-lived process that sends one request containing secrets to the container engine (secret-call.ts). It reads the request
// as JSON from standard input, and writes a line with the status followed by the response.

import { chmodSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { dirname } from 'node:path';
import { serveHelper } from '../../../src/platform/process/serve-helper.ts';
import { makePrivate } from '../../private-directory.ts';
import { lineOf, openAll, openVariables, readRequest } from '../../secrets/opened.ts';
import type { SecretCall } from './secret-call.ts';

await serveHelper(async function* (call: SecretCall): AsyncGenerator<string | Buffer> {
  const response = await send(call);
  yield `${response.statusCode}\n`;
  yield* response;
});

function send(call: SecretCall): Promise<IncomingMessage> {
  const opening = readRequest(call.opening);
  const secretOf = openAll(opening);
  const { headers, body } = withSecrets(call, secretOf, () =>
    openVariables(opening, secretOf).map(([name, value]) => {
      const text = value.toString();
      if (Buffer.from(text).equals(value)) return `${name}=${text}`;
      throw new Error(`a secret in the variable ${name} is no text: a container gets it as a file`);
    }),
  );
  return new Promise((resolve, reject) => {
    request({ socketPath: call.socket, method: 'POST', path: call.path, headers }, resolve)
      .once('error', reject)
      .end(body);
  });
}

function withSecrets(
  call: SecretCall,
  secretOf: (name: string) => Buffer,
  variables: () => readonly string[],
): { readonly headers: Record<string, string | number>; readonly body?: string } {
  if (call.kind === 'pull')
    return { headers: { 'x-registry-auth': registryAuth(call.credentials, secretOf) } };
  for (const { secret, file } of call.files) {
    makePrivate(dirname(dirname(file)), dirname(file));
    writeFileSync(file, secretOf(secret)); // Again at each start.
    chmodSync(file, 0o644); // The program may run as any user. On the node, its directory keeps others out.
  }
  const body = JSON.stringify({ ...call.body, Env: [...call.body.Env, ...variables()] });
  return {
    headers: { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) },
    body,
  };
}

/** Docker's form: JSON in base64 for URLs, with its padding. */
function registryAuth(secret: string, secretOf: (name: string) => Buffer): string {
  const [, username, password] = /^([^:]+):(.+)$/s.exec(lineOf(secretOf(secret)).toString()) ?? [];
  if (username === undefined) throw new Error(`the secret ${secret} has not the form USER:PASSWORD`);
  const encoded = Buffer.from(JSON.stringify({ username, password })).toString('base64');
  return encoded.replaceAll('+', '-').replaceAll('/', '_');
}
