// A short-lived process that sends one request containing secrets to the container engine (secret-call.ts). It reads the request
// as JSON from standard input, and writes a line with the status followed by the response.

import { isUtf8 } from 'node:buffer';
import { chmodSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Readable } from 'node:stream';
import { substituted, withSubstitutedCommand } from '../../../src/model/services/substitution.ts';
import { requestStream, type StreamedResponse } from '../../../src/platform/net/request.ts';
import { serveHelper } from '../../../src/platform/process/serve-helper.ts';
import { agentLimits } from '../../limits.ts';
import { makePrivate } from '../../private-directory.ts';
import { lineOf, loginOf, openAll, openVariables, readRequest } from '../../secrets/opened.ts';
import type { SecretCall } from './secret-call.ts';
import { probeShare } from './share-probe.ts';
import { withPassword } from './share-volumes.ts';

await serveHelper(async function* (call: SecretCall): AsyncGenerator<string | Buffer> {
  const { status, body } = await send(call);
  yield `${status}\n`;
  yield* body;
});

async function send(
  call: SecretCall,
): Promise<Pick<StreamedResponse, 'status'> & { readonly body: AsyncIterable<Buffer> }> {
  const opening = readRequest(call.opening);
  const secretOf = openAll(opening);
  if (call.kind === 'probe') {
    const share = withPassword(call.body, lineOf(secretOf(call.password)).toString());
    return { status: 200, body: Readable.from([String(await probeShare(share, { isPodman: true }))]) };
  }
  const { headers, body } = withSecrets(call, secretOf, () =>
    openVariables(opening, secretOf).map(([name, value]) => {
      const text = value.toString();
      if (Buffer.from(text).equals(value)) return `${name}=${text}`;
      throw new Error(`a secret in the variable ${name} is no text: a container gets it as a file`);
    }),
  );
  if (call.kind === 'files') return { status: 204, body: Readable.from([]) };
  const { timeoutMs = agentLimits.imageAnswerMs } = call;
  const silence = new AbortController();
  const late = new Error(
    `the container engine at ${call.socket} has not answered for ${timeoutMs / 1_000} s`,
  );
  const timer = setTimeout(() => silence.abort(late), timeoutMs);
  // The agent reads the response at its own pace, and cancels the request by ending this process.
  return requestStream(
    { socketPath: call.socket, path: call.path },
    { method: 'POST', headers, body, signal: silence.signal, bytesMax: Infinity },
  ).finally(() => clearTimeout(timer));
}

function withSecrets(
  call: SecretCall,
  secretOf: (name: string) => Buffer,
  variables: () => readonly string[],
): { readonly headers: Record<string, string>; readonly body?: string } {
  if (call.kind === 'pull')
    return { headers: { 'x-registry-auth': registryAuth(call.credentials, secretOf) } };
  const headers = { 'content-type': 'application/json' };
  if ('password' in call)
    return {
      headers,
      body: JSON.stringify(withPassword(call.body, lineOf(secretOf(call.password)).toString())),
    };
  const Env = [...call.body.Env, ...variables()];
  const values = Object.fromEntries(Env.map((pair) => pair.split(/=(.*)/s, 2) as [string, string]));
  for (const { secret, file, mode = 0o644 } of call.files) {
    const data = secretOf(secret);
    makePrivate(dirname(file));
    writeFileSync(file, isUtf8(data) ? substituted(data.toString(), call.substitute, values) : data); // Again at each start.
    chmodSync(file, mode); // The program may run as any user. On the node, its directory keeps others out.
  }
  const body = JSON.stringify(withSubstitutedCommand({ ...call.body, Env }, call.substitute, values));
  return { headers, body };
}

/** Docker's form: JSON in base64 for URLs, with its padding. */
function registryAuth(secret: string, secretOf: (name: string) => Buffer): string {
  const encoded = Buffer.from(JSON.stringify(loginOf(secret, secretOf))).toString('base64');
  return encoded.replaceAll('+', '-').replaceAll('/', '_');
}
