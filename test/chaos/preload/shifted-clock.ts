// Preloaded into peers and agents: shifts their wall clock by the seconds in the file CHAOS_CLOCK. Monotonic time stays as it is.
// Why not libfaketime: each killed process leaves its semaphore and shared memory behind, and this harness kills many.

import { readFileSync } from 'node:fs';

const rereadMs = 200;
const realNow = Date.now;
let offsetMs = 0;
let readAtMs = -Infinity;

function now(): number {
  const file = process.env['CHAOS_CLOCK'];
  if (file !== undefined && performance.now() - readAtMs > rereadMs) {
    readAtMs = performance.now();
    offsetMs = Number(readFileSync(file, 'utf8')) * 1_000;
  }
  return realNow() + offsetMs;
}

Date.now = now;
globalThis.Date = new Proxy(Date, {
  construct: (real, args, target) =>
    Reflect.construct(real, args.length === 0 ? [now()] : args, target) as object,
});
