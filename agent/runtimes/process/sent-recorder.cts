// Node loads this file before the program of a service whose ready check waits for a message. A service has no channel to its agent,
// which may restart while it runs, so `process.send` writes to the run file of the replica (sent-messages.ts).
//
// It is plain JavaScript, so that Node can load its source, too.

{
  const { constants, openSync, writeSync } = require('node:fs');
  const { isMainThread } = require('node:worker_threads');
  const { ORION_RUN_FILE: path } = process.env;
  delete process.env['ORION_RUN_FILE'];
  const textsMax = 16;
  const charsMax = 256;
  const retryMs = 1_000;

  // Processes that the program forks load this file as well, but have a channel to the program.
  if (path !== undefined && isMainThread && process.send === undefined) {
    // Opened now, since the program may drop its privileges.
    const file = openSync(path, constants.O_WRONLY | constants.O_APPEND);
    const sent = new Set(['']);
    const write = (line = '') => {
      try {
        writeSync(file, line);
      } catch {
        setTimeout(write, retryMs, line).unref(); // The disk is full, for example.
      }
    };
    process.send = (message, ...rest) => {
      const callback = rest.find((one) => typeof one === 'function');
      if (callback !== undefined) process.nextTick(callback, null);
      const isNew = typeof message === 'string' && message.length <= charsMax && !sent.has(message);
      if (isNew && sent.size <= textsMax) {
        sent.add(message);
        write(`sent ${Buffer.from(message).toString('base64')}\n`);
      }
      return true;
    };
  }
}
