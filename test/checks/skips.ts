// The only tests that may be skipped. Any other skip fails the run: it usually means that a tool or a privilege is missing.

import { dayOf } from '../../src/model/services/usage-counts.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { isInHistory, releasedCommits } from '../released/build.ts';

interface AllowedSkip {
  /** The test's file and full title, as the runner prints them. */
  readonly test: RegExp;
  readonly reason: string;
  /** Without it, the skip is always allowed. */
  readonly when?: (suite: string) => boolean;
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
  {
    test: /^test\/apps\/adopt[\w-]*\.test\.ts: .*\bon Docker\b/,
    reason: 'the suite apps-docker runs it',
    when: (suite) => suite.startsWith('apps-podman'),
  },
  {
    test: /git history|^test\/e2e\/proxy-takeover\.test\.ts: (a proxy of release|with --proxy-as)/,
    reason: 'earlier releases are built from the git history, which this checkout lacks',
    when: () => !Object.values(releasedCommits).every(isInHistory),
  },
  {
    test: /^test\/compose\/oracle\.test\.ts: |^test\/apps\/templates\.test\.ts: .*gitea|^test\/apps\/homelab\.test\.ts: |^test\/(life|models|vscode)\/|^test\/volumes\/.*(rclone|current restic)/,
    reason:
      'code-server, Compose, Gitea, llama.cpp, rclone and a current restic come from conda-forge, and this machine has no micromamba',
    when: () => findProgram('micromamba') === undefined,
  },
  {
    test: /^test\/models\/keys\.test\.ts: .*(the usage of chats|the daily tokens)/,
    reason: 'the daily counts started again at midnight',
    when: () => dayOf(performance.timeOrigin) !== dayOf(Date.now()),
  },
];

/** Why `test` may be skipped in the suite of that name, or undefined if it may not. */
export function skipReason(test: string, suite: string): string | undefined {
  return allowedSkips.find((allowed) => allowed.test.test(test) && allowed.when?.(suite) !== false)?.reason;
}
