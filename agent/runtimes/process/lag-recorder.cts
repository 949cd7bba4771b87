// Preloaded into Node services. Once a second it measures how late a timer fires, which is how long a request would have waited,
// and writes the maximum of the last seconds to a file in memory (event-loops.ts).
//
// It is invisible to the program: the timer keeps no process alive, errors are swallowed, and threads and child processes do not
// inherit it.
//
// It is plain JavaScript, so that Node can load its source, too.

{
  const { openSync, writeSync } = require('node:fs');
  const { isMainThread } = require('node:worker_threads');
  const { ORION_LAG_FILE: path } = process.env;
  delete process.env['ORION_LAG_FILE'];
  const at = process.execArgv.indexOf(__filename);
  if (at > 0) process.execArgv.splice(at - 1, 2); // Otherwise processes that the program forks inherit it.
  const periodMs = 1_000;
  const lagsMax = 10;
  const tellAgain = 600; // Rewrite after this many periods, because stale files are removed.

  if (path !== undefined && isMainThread) {
    try {
      const file = openSync(path, 'r+'); // Opened now, since the program may drop its privileges.
      const lags = [0];
      let last = process.uptime(); // Loading `performance` would delay the program's start.
      let told = -1;
      let left = 0;
      const look = () => {
        const now = process.uptime();
        lags.push((now - last) * 1_000 - periodMs);
        last = now;
        if (lags.length > lagsMax) lags.shift();
        const longest = Math.max(0, Math.round(Math.max(...lags)));
        left -= 1;
        if (longest === told && left > 0) return;
        told = longest;
        left = tellAgain;
        try {
          writeSync(file, `${longest}\n`.padStart(12), 0);
        } catch {
          // The measurement is optional.
        }
      };
      setInterval(look, periodMs).unref();
    } catch {
      // The measurement is optional.
    }
  }
}
