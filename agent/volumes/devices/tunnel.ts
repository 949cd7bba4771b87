// The agent's side of the tunnel (tunnel-main.ts). It starts that process when a link needs it, and says
// which connections it admits.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { isErrno, messageOf } from '../../../src/lib/errors.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import type { Credentials } from '../../../src/platform/pki/credentials.ts';
import type { Members } from '../../../src/platform/pki/members.ts';
import { KeyedQueue } from '../../keyed-queue.ts';

/** Permits new connections for one link. Established connections survive its removal. */
export interface Passage {
  /** Identifies the link. Both nodes derive the same key. */
  readonly key: string;
  /** The loopback address of the device. */
  readonly host: string;
  /** The other side. */
  readonly node: string;
  /** On the owner: the mirror's tunnel. */
  readonly to?: { readonly address: string; readonly port: number };
}

/** A tunnel outlasts upgrades, so later agents must keep to this and to {@link TunnelStatus}. */
export interface TunnelConfig {
  readonly credentials: Credentials | undefined;
  readonly members: Members | undefined;
  /** The agent's. */
  readonly directory?: string;
  readonly insecure: boolean;
  readonly listens: boolean;
  readonly passages: readonly Passage[];
}

export interface TunnelStatus {
  readonly port?: number | undefined;
  /** By the key of a passage. */
  readonly problems: Readonly<Record<string, string>>;
}

const responseMs = 30_000;
/** While a link is being made, it asks this often for problems, and so notices a tunnel that has died. */
const refreshMs = 1_500;

export class Tunnel {
  status: TunnelStatus = { problems: {} };
  readonly #path: string;
  readonly #onChange: () => void;
  readonly #config: () => TunnelConfig;
  readonly #turns = new KeyedQueue();
  #sent: { readonly config?: TunnelConfig; readonly atMs: number } = { atMs: -Infinity };
  #isReviewing = false;

  constructor(memory: string, onChange: () => void, config: () => TunnelConfig) {
    this.#path = join(memory, 'tunnel');
    this.#onChange = onChange;
    this.#config = config;
  }

  review(): void {
    const config = this.#config();
    const isDue = config.passages.length > 0 && performance.now() - this.#sent.atMs > refreshMs;
    if (this.#isReviewing || (!isDue && isDeepStrictEqual(config, this.#sent.config))) return;
    this.#isReviewing = true;
    void this.update()
      .catch((error: unknown) =>
        this.#onStatus({
          problems: Object.fromEntries(config.passages.map(({ key }) => [key, messageOf(error)])),
        }),
      )
      .finally(() => (this.#isReviewing = false));
  }

  update(): Promise<void> {
    return this.#turns.take([''], async () => {
      const config = this.#config();
      this.#sent = { config, atMs: performance.now() };
      const status = await this.#send(config).catch(async (error: unknown) => {
        if (!isErrno(error, 'ENOENT', 'ECONNREFUSED')) throw error;
        if (config.passages.length === 0) return { problems: {} };
        await this.#start();
        return this.#send(config);
      });
      this.#onStatus(status);
    });
  }

  #onStatus(status: TunnelStatus): void {
    if (!isDeepStrictEqual(status, this.status)) this.#onChange();
    this.status = status;
  }

  async #send(config: TunnelConfig): Promise<TunnelStatus> {
    const socket = createConnection({ path: this.#path, timeout: responseMs });
    socket.on('timeout', () => socket.destroy(new Error('its tunnel does not respond')));
    return (await json(socket.end(JSON.stringify(config)))) as TunnelStatus;
  }

  /** Resolves when it listens, or has exited. */
  async #start(): Promise<void> {
    const child = spawn(
      process.execPath,
      ['--max-semi-space-size=1', helperPath('mirrorTunnel'), this.#path],
      {
        cwd: '/',
        env: { MALLOC_ARENA_MAX: '1' },
        stdio: ['ignore', 'pipe', 'ignore'],
        detached: true,
      },
    );
    child.unref();
    await once(child, 'spawn');
    await once(child.stdout, 'readable');
    child.stdout.destroy();
  }
}
