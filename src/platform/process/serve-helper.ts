// The child's side of a call to a one-shot helper program (call-helper.ts). It imports little, because every call loads it.
//
// Peers and agents of the previous release start these helpers during an upgrade, so the format of each helper's result and
// failure must stay as it is.

import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { messageOf } from '../../lib/errors.ts';
import { readLine } from './read-line.ts';

type Output = string | AsyncIterable<string | Uint8Array>;

/** `input` is the part of standard input that follows the request. The request comes from orion itself, and is not validated. */
type Handler<Request> = (request: Request, input: Readable) => Output | Promise<Output>;

interface FailureReport {
  readonly stderr: string;
  readonly status: number;
}

const reportMessage = (error: unknown): FailureReport => ({ stderr: messageOf(error), status: 1 });

/** Reads the request, and writes the result of `handle` to standard output. If that fails, the process ends as `report` says. */
export async function serveHelper<Request>(
  handle: Handler<Request>,
  report: (error: unknown) => FailureReport = reportMessage,
): Promise<void> {
  try {
    const request = JSON.parse(await readLine(process.stdin)) as Request;
    await pipeline(Readable.from(await handle(request, process.stdin)), process.stdout);
  } catch (error) {
    const { stderr, status } = report(error);
    process.stderr.write(stderr);
    process.exitCode = status;
  } finally {
    process.stdin.destroy();
  }
}
