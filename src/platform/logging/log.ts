// The log of a long-running process: JSON lines on standard error, each a constant message plus fields. Never log secrets or
// payloads.

import { pino } from 'pino';
import type { Log } from '../../lib/log.ts';
import { LogWriter, writeTo } from './log-writer.ts';

/** A log whose lines carry `name` and the fields of `about`. What cannot be written is dropped, and counted (log-writer.ts). */
export function createLogger(name: string, about: object = {}): Log {
  const options = { base: { name, pid: process.pid, ...about }, timestamp: pino.stdTimeFunctions.isoTime };
  const writer = new LogWriter({
    write: writeTo(process.stderr.fd),
    describeLoss: (count, reason) => {
      let line = '';
      pino(options, { write: (text: string) => void (line = text) }).warn(
        { count, reason },
        'log lines were dropped',
      );
      return line;
    },
  });
  process.once('exit', () => writer.flush());
  const logger = pino(options, writer);
  return (fields, message) => logger.info(fields, message);
}
