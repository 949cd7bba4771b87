// Clients that insert rows into a database on whichever guest serves it, and remember each acknowledgement.
//
// They connect to every guest directly, and never give up a connection. So they would see a former owner that still acknowledges.

import assert from 'node:assert/strict';
import { createConnection, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Guest } from './guest.ts';

/** Returns the one value of a result, after the commit. Rejects for any error. */
type Query = (sql: string) => Promise<string>;

export interface Database {
  readonly name: string;
  readonly port: number;
  readonly open: (socket: Socket) => Promise<Query>;
  /** Returns all ids, or fails if it finds damage. */
  readonly list: string;
}

const create = 'create table if not exists rows (id int primary key, pad text)';

/** The shell of SQLite, behind a socket. */
export const sqlite: Database = {
  name: 'SQLite',
  port: 2_001,
  list: "select group_concat(id) from rows where (select integrity_check from pragma_integrity_check) = 'ok'",
  async open(socket) {
    const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
    const line = async (): Promise<string> =>
      (await lines.next()).value ?? assert.fail('it has closed the connection');
    const query: Query = async (sql) => {
      socket.write(`${sql};\nselect 'done';\n`);
      let value = '';
      for (let next = await line(); next !== 'done'; next = await line()) value = next;
      return value;
    };
    await query(
      `pragma busy_timeout = 60000; pragma journal_mode = wal; pragma synchronous = full; ${create}`,
    );
    return query;
  },
};

/** The simple queries of its protocol, version 3. */
export const postgres: Database = {
  name: 'PostgreSQL',
  port: 5_432,
  list: "select string_agg(id::text, ',') from rows",
  async open(socket) {
    const chunks = socket[Symbol.asyncIterator]();
    let bytes = Buffer.alloc(0);
    const exchange = async (type: string, body: string): Promise<string> => {
      const message = Buffer.from(`${type}size${body}\0`);
      message.writeInt32BE(message.length - type.length, type.length);
      socket.write(message);
      for (let value = ''; ;) {
        while (bytes.length < 5 || bytes.length <= bytes.readInt32BE(1))
          bytes = Buffer.concat([
            bytes,
            (await chunks.next()).value ?? assert.fail('it has closed the connection'),
          ]);
        const [kind, end] = [bytes.toString('latin1', 0, 1), bytes.readInt32BE(1) + 1];
        if (kind === 'E') assert.fail(bytes.toString('latin1', 5, end));
        if (kind === 'D') value = bytes.toString('latin1', 11, end);
        bytes = bytes.subarray(end);
        if (kind === 'Z') return value;
      }
    };
    await exchange('', '\0\u0003\0\0user\0postgres\0');
    await exchange('Q', create);
    return (sql) => exchange('Q', sql);
  },
};

export interface Acknowledgement {
  readonly id: number;
  readonly guest: Guest;
  readonly atMs: number;
  /** When its connection was made. */
  readonly connectedMs: number;
}

export class Client {
  acknowledged: Acknowledgement[] = [];
  readonly database: Database;
  readonly #guests: readonly Guest[];
  readonly #sockets = new Map<Guest, Socket>();
  #loops: Promise<void>[] = [];
  #isRunning = false;
  #next = 0;

  constructor(database: Database, guests: readonly Guest[]) {
    this.database = database;
    this.#guests = guests;
  }

  start(): void {
    this.#isRunning = true;
    this.#loops = this.#guests.map(async (guest) => {
      while (this.#isRunning) {
        await this.#write(guest).catch(() => this.hangUp(guest));
        await sleep(300);
      }
    });
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    for (const guest of this.#guests) this.hangUp(guest);
    await Promise.all(this.#loops);
  }

  /** For a guest without power, which cannot close its connections. */
  hangUp(guest: Guest): void {
    this.#sockets.get(guest)?.destroy(new Error('hung up'));
  }

  async with<T>(guest: Guest, use: (query: Query) => Promise<T>, port = this.database.port): Promise<T> {
    const socket = createConnection({
      host: guest.address,
      port,
      noDelay: true,
      signal: AbortSignal.timeout(120_000),
    }).on('error', () => {});
    try {
      return await use(await this.database.open(socket));
    } finally {
      socket.destroy();
    }
  }

  /** The acknowledged rows that `guest` lacks. */
  async lostOn(guest: Guest): Promise<Acknowledgement[]> {
    const expected = [...this.acknowledged];
    const stored = new Set((await this.with(guest, (query) => query(this.database.list))).split(','));
    return expected.filter(({ id }) => !stored.has(String(id)));
  }

  async #write(guest: Guest): Promise<void> {
    if (!guest.isOn) return;
    const socket = createConnection({ host: guest.address, port: this.database.port, noDelay: true }).on(
      'error',
      () => {},
    );
    this.#sockets.set(guest, socket);
    const query = await this.database.open(socket);
    for (const connectedMs = performance.now(); ; await sleep(100)) {
      const id = this.#next++;
      await query(`insert into rows values (${id}, '${'x'.repeat(100)}')`);
      this.acknowledged.push({ id, guest, connectedMs, atMs: performance.now() });
    }
  }
}

/** Those that a guest has given on an old connection, after another guest had begun to acknowledge. */
export function byFormerOwners(all: readonly Acknowledgement[]): Acknowledgement[] {
  const lastMs = new Map<Guest, number>();
  return all
    .toSorted((a, b) => a.atMs - b.atMs)
    .filter(({ guest, atMs, connectedMs }) => {
      lastMs.set(guest, atMs);
      return [...lastMs].some(([other, otherMs]) => other !== guest && otherMs > connectedMs);
    });
}
