// The git part of an agent, for one test. It unpacks the archives that it would upload.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { GitWorker } from '../../../agent/git/worker.ts';
import { clusterFactsOf } from '../../../src/model/commit-plan.ts';
import type { GitRemote } from '../../../src/model/git-remote.ts';
import { fileNameOfCredentials } from '../../../src/platform/pki/credentials.ts';
import { newBoxKeys } from '../../../src/platform/pki/sealing.ts';
import { sealSecretFor } from '../../../src/platform/pki/secrets.ts';
import { unpackArchive } from '../../../src/platform/tar/tar.ts';
import type { CommitStatus, GitCall, GitResponse, Preparation } from '../../../src/protocol/agent/git.ts';
import { temporaryDirectory } from './repository.ts';

/** `secret`: its value. */
type Remote = GitRemote & { readonly secret?: string };
type Result = Promise<GitResponse['result']>;

export const preparationOf = (commit: string): Preparation => ({
  commit,
  path: '.',
  app: 'shop',
  cluster: clusterFactsOf('shop', {
    isSecure: true,
    voters: 3,
    services: [],
    settings: [],
    volumes: [],
  }),
});

export class GitAgent {
  readonly directory = temporaryDirectory();
  readonly session = new AbortController();
  readonly #box = newBoxKeys();
  readonly #worker: GitWorker;
  #uploaded = '';

  constructor({ mustIsolate = false } = {}) {
    fs.writeFileSync(join(this.directory, fileNameOfCredentials), JSON.stringify({ box: this.#box }));
    this.#worker = new GitWorker({
      directory: this.directory,
      mustIsolate,
      log: () => {},
      archives: {
        upload: async ({ read, bytes }) => {
          this.#uploaded = temporaryDirectory();
          await unpackArchive(read(0), this.#uploaded, { bytesMax: bytes, entriesMax: 100 });
        },
      },
    });
  }

  /** A file of the last archive. */
  uploaded(name: string): string {
    return fs.readFileSync(join(this.#uploaded, name), 'utf8');
  }

  list(remote: Remote): Result {
    return this.#perform({ type: 'git.list', ...this.#access(remote) });
  }

  prepare(remote: Remote, commit: string): Result {
    return this.#perform({
      type: 'git.prepare',
      ...this.#access(remote),
      preparation: preparationOf(commit),
    });
  }

  report(remote: Remote, status: CommitStatus): Result {
    return this.#perform({ type: 'git.report', ...this.#access(remote), status });
  }

  #access({ secret, ...remote }: Remote): Pick<GitCall, 'requestId' | 'remote' | 'secret'> {
    if (secret === undefined) return { requestId: 1, remote };
    const sealed = sealSecretFor(
      { generation: 1, publicKey: this.#box.publicKey },
      'access',
      Buffer.from(secret),
    );
    return { requestId: 1, remote: { ...remote, credentials: 'access' }, secret: sealed };
  }

  async #perform(call: GitCall): Result {
    return (await this.#worker.perform(call, this.session.signal)).result;
  }
}
