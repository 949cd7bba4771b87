// The only tests that may be skipped. Any other skip fails the run: it usually means that a tool or a privilege is missing.

interface AllowedSkip {
  /** The test's file and full title, as the runner prints them. */
  readonly test: RegExp;
  readonly reason: string;
}

const allowedSkips: readonly AllowedSkip[] = [
  {
    test: /^test\/agent\/wasm\.test\.ts: wasm: a program may ignore the signal to stop/,
    reason: 'a WebAssembly module cannot handle signals',
  },
  {
    test: /^test\/agent\/(wasm|containers\/container-runtime)\.test\.ts: .* only its logs are left$/,
    reason: 'only the process runtime has a test program that leaves files behind',
  },
];

/** Why `test` may be skipped, or undefined if it may not. */
export function skipReason(test: string): string | undefined {
  return allowedSkips.find((allowed) => allowed.test.test(test))?.reason;
}
