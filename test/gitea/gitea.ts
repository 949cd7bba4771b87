// A real Gitea on loopback, with its built-in SSH server and LFS. `.ci/install` puts the program below ORION_TEST_PROGRAMS.
//
//   const gitea = await Gitea.start();
//   const shop = await gitea.createRepository('shop');
//   const commit = await shop.push('main', { 'orion.yaml': '…' });

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { removeTestDirectory } from '../e2e/leftovers.ts';
import { nobody } from '../e2e/other-users.ts';
import { freePorts } from '../e2e/ports.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { GiteaRepository } from './repository.ts';

const run = promisify(execFile);

const installed = join(
  process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes'),
  'gitea/bin/gitea',
);

export const hasGitea = fs.existsSync(installed);

/** Gitea refuses to run as root. */
const account = process.getuid?.() === 0 ? { uid: nobody, gid: nobody } : undefined;

export class Gitea {
  readonly user = 'ada';
  readonly password = randomUUID();
  readonly url: string;
  readonly sshPort: number;
  /** An access token of `user`, for the API and as the password of git. */
  token = '';
  readonly #directory = fs.mkdtempSync(join(tmpdir(), 'orion-gitea-'));
  readonly #home = join(this.#directory, 'home');
  /** A copy, because its user may be unable to read the checkout. */
  readonly #program = join(this.#directory, 'gitea');
  readonly #processOptions = {
    ...account,
    cwd: this.#home,
    env: {
      PATH: '/usr/local/bin:/usr/bin:/bin',
      HOME: this.#home,
      GITEA_WORK_DIR: this.#home,
      SSL_CERT_DIR: this.#home,
    },
  };
  readonly #issuer: string | undefined;
  #server: ChildProcess | undefined;

  private constructor(httpPort: number, sshPort: number, issuer: string | undefined) {
    this.url = `http://127.0.0.1:${httpPort}`;
    this.sshPort = sshPort;
    this.#issuer = issuer;
  }

  /** Its webhooks trust `ca`. With `issuer`, it is an OpenID Connect provider behind a proxy at that URL. */
  static async start(ca = '', issuer?: string): Promise<Gitea> {
    const [httpPort = 0, sshPort = 0] = await freePorts(2);
    const gitea = new Gitea(httpPort, sshPort, issuer);
    try {
      await gitea.#install();
      fs.writeFileSync(join(gitea.#home, 'ca.pem'), ca);
      await gitea.serve();
      return gitea;
    } catch (error) {
      await gitea.stop();
      throw error;
    }
  }

  /** `path` is below /api/v1. Throws unless the request succeeds. */
  async api<T>(method: string, path: string, body?: object): Promise<T> {
    const response = await fetch(`${this.url}/api/v1${path}`, {
      method,
      headers: {
        authorization: `token ${this.token}`,
        'content-type': 'application/json',
        connection: 'close',
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return JSON.parse(text || 'null') as T;
  }

  /** An empty, private repository. */
  async createRepository(name: string): Promise<GiteaRepository> {
    await this.api('POST', '/user/repos', { name, private: true, default_branch: 'main' });
    return GiteaRepository.init(this, name, join(this.#directory, 'clones', name));
  }

  /** Starts the server, also after `kill`. */
  async serve(): Promise<void> {
    const logFile = join(this.#directory, 'gitea.log');
    const log = fs.openSync(logFile, 'a');
    const server = spawn(this.#program, ['web'], { ...this.#processOptions, stdio: ['ignore', log, log] });
    fs.closeSync(log);
    this.#server = server;
    await until('Gitea responds', () => server.exitCode !== null || this.api<true>('GET', '/user'));
    if (server.exitCode !== null) throw new Error(`Gitea exited:\n${fs.readFileSync(logFile, 'utf8')}`);
  }

  /** Ends the server, and waits for its git processes, which have process groups of their own. */
  async kill(): Promise<void> {
    this.#server?.kill('SIGKILL');
    await until(
      'Gitea has ended',
      () => !fs.readdirSync('/proc').some((pid) => directoryOf(pid).startsWith(this.#home)),
    );
  }

  async stop(): Promise<void> {
    await this.kill();
    await removeTestDirectory(this.#directory);
  }

  async #install(): Promise<void> {
    const home = this.#home;
    fs.chmodSync(this.#directory, 0o755);
    await fs.promises.copyFile(installed, this.#program);
    fs.mkdirSync(join(home, 'custom/conf'), { recursive: true });
    fs.writeFileSync(join(home, 'custom/conf/app.ini'), this.#configuration());
    // Gitea would take seconds to generate an RSA key.
    await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(home, 'host-key')]);
    if (account !== undefined) await run('chown', ['-R', `${account.uid}:${account.gid}`, home]);
    const gitea = async (words: string): Promise<string> =>
      (await run(this.#program, words.split(' '), this.#processOptions)).stdout;
    await gitea('migrate');
    await gitea(
      `admin user create --username ${this.user} --email ada@example.org --password ${this.password} --must-change-password=false`,
    );
    this.token = (
      await gitea(`admin user generate-access-token --username ${this.user} --scopes all --raw`)
    ).trim();
  }

  #configuration(): string {
    return `[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${new URL(this.url).port}
ROOT_URL = ${this.#issuer ?? `${this.url}/`}
OFFLINE_MODE = true
LFS_START_SERVER = true
START_SSH_SERVER = true
BUILTIN_SSH_SERVER_USER = git
SSH_LISTEN_HOST = 127.0.0.1
SSH_PORT = ${this.sshPort}
SSH_SERVER_HOST_KEYS = ${this.#home}/host-key
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
[oauth2]
ENABLED = ${this.#issuer !== undefined}
[actions]
ENABLED = false
[indexer]
ISSUE_INDEXER_TYPE = db
[cron.update_checker]
ENABLED = false
[webhook]
ALLOWED_HOST_LIST = loopback
DELIVER_TIMEOUT = 120
[log]
LEVEL = Error
`;
  }
}

function directoryOf(pid: string): string {
  try {
    return fs.readlinkSync(`/proc/${pid}/cwd`);
  } catch {
    return ''; // Not a process, or it has ended.
  }
}
