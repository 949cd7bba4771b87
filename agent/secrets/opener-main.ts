// A short-lived process that opens one replica's secrets (opening.ts). It writes the secret files, and prints shell commands that
// set the variables. Arguments: the request, the mode, and a prefix for the reason of a failure.

import { writeSync } from 'node:fs';
import { messageOf } from '../../src/lib/errors.ts';
import { placeOfFile } from '../replicas/workload-files.ts';
import { carriedName } from '../users/unprivileged.ts';
import { openAll, openVariables, readRequest } from './opened.ts';
import type { OpeningMode, OpeningRequest } from './opening.ts';
import { putSecretFile } from './secret-files.ts';

const [requestFile = '', mode, word] = process.argv.slice(2);

try {
  writeAll(Buffer.concat(open(readRequest(requestFile), mode as OpeningMode)));
} catch (error) {
  const why = messageOf(error).replaceAll('\n', ' ');
  process.stderr.write(`${word === undefined ? '' : `${word} `}${why}\n`);
  process.exitCode = 1;
}

function open(request: OpeningRequest, wanted: OpeningMode): Uint8Array[] {
  const { used, path, directory, user } = request;
  const secretOf = openAll(request);
  if (user !== undefined) {
    // Only the effective ids change: the user cannot signal or trace this process, which has read the node's key.
    process.setgroups?.(user.groups);
    process.setegid?.(user.gid);
    process.seteuid?.(user.uid);
  }
  if (wanted === 'start') {
    for (const file of used.files) {
      const place = placeOfFile(path, file.path);
      if (place.kind === 'none') {
        throw new Error(`the secret ${file.secret} cannot be written to ${place.path}: ${place.why}`);
      }
      putSecretFile(directory, place.path, secretOf(file.secret));
    }
  }
  return openVariables(request, secretOf).map(([name, value]) =>
    assignment(user === undefined ? name : carriedName(name), value),
  );
}

/** In quotes that the shell takes byte for byte. */
function assignment(name: string, value: Buffer): Buffer {
  const quoted = value.toString('latin1').replaceAll("'", `'\\''`);
  return Buffer.from(`export ${name}='${quoted}'\n`, 'latin1');
}

/** A pipe may accept only part of a write. */
function writeAll(bytes: Buffer): void {
  for (let written = 0; written < bytes.length;) written += writeSync(1, bytes, written);
}
