// Engine requests that contain secrets. A separate process opens them and sends the request, so the agent only ever holds them
// sealed (secrets/opening.ts).

import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { EngineError, messageIn } from '../../../src/platform/engine/engine.ts';
import { streamHelper } from '../../../src/platform/process/call-helper.ts';
import { readLine } from '../../../src/platform/process/read-line.ts';
import { bulkTool } from '../../../src/platform/process/run.ts';
import type { ContainerBody } from './container-body.ts';
import type { ShareVolume } from './share-volumes.ts';

interface CallBase {
  readonly socket: string;
  /** Path of the request to open the secrets (secrets/opening.ts). */
  readonly opening: string;
  /** A path of the engine's API. */
  readonly path: string;
  /** The time until the engine's response must begin. */
  readonly timeoutMs?: number;
}

export type SecretCall = CallBase &
  (
    | {
        /** `files` only writes them, for a container that exists. */
        readonly kind: 'create' | 'files';
        /** The variables with secrets are added to it. */
        readonly body: ContainerBody;
        /** Written first. */
        readonly files: readonly { readonly secret: string; readonly file: string; readonly mode?: number }[];
        /** `container.substitute`. */
        readonly substitute?: readonly string[] | undefined;
      }
    /** `password`: name of the secret for the share. `probe` sends nothing, and responds with the result of share-probe.ts. */
    | { readonly kind: 'share' | 'probe'; readonly body: ShareVolume['body']; readonly password: string }
    /** `credentials`: name of the secret for the registry. */
    | { readonly kind: 'pull'; readonly credentials: string }
  );

/** Returns the response as a stream. Throws EngineError, or an error if the secrets cannot be used. */
export async function callWithSecrets(call: SecretCall, signal?: AbortSignal): Promise<Readable> {
  const { NODE_OPTIONS: _options, ...env } = process.env;
  const output = streamHelper('containerSecrets', call, { env, signal, timeoutMs: bulkTool.timeoutMs });
  const status = Number.parseInt(await readLine(output), 10);
  if (status < 400) return output;
  throw new EngineError(status, messageIn(await text(output)));
}
