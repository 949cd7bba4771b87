// Real databases under load, as services with the volume `db`, and the checks of their copies. Each keeps sums that only a whole
// transaction leaves equal.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { postgresPrograms } from '../machines/supplies.ts';

const execute = promisify(execFile);

export interface Database {
  /** Creates the data on its first start. SIGINT stops it. */
  readonly command: string[];
  /** The number of transactions that the running service has committed. Rejects until it serves. */
  committed(): Promise<number>;
  /** The number of transactions in a copy, which this changes. Rejects if it is inconsistent. */
  check(copy: string): Promise<number>;
  /** Starts clients, and returns what stops them. Absent: the service is its own load. */
  load?(): () => Promise<void>;
}

export const hasPostgres = fs.existsSync('/usr/lib/postgresql');

/** PostgreSQL refuses to run as root. In a user namespace it has another id, and still owns root's files. */
const notAsRoot = process.getuid?.() === 0 ? 'unshare --user --map-user=1000 --map-group=1000' : '';

const sums = `select count(*) as transactions, coalesce(sum(delta), 0) = all(array[
  (select sum(abalance) from pgbench_accounts), (select sum(tbalance) from pgbench_tellers), (select sum(bbalance) from pgbench_branches)
]) as balanced, (select bt_index_check('pgbench_accounts_pkey', true)) from pgbench_history`.replaceAll(
  '\n',
  ' ',
);

export interface PostgresOptions {
  /** pgbench's: 15 MB each. */
  readonly scale: number;
  readonly clients: number;
  /** Further options of the server. */
  readonly settings?: string;
  /** The clients request a checkpoint after about this many transactions. */
  readonly checkpointEvery?: number;
}

/** pgbench's transfers. It listens only on a socket in `directory`. */
export function postgres(
  directory: string,
  { scale, clients, settings = '', checkpointEvery }: PostgresOptions,
): Required<Database> & { ask(query: string): Promise<number> } {
  const variables = `export PATH=${postgresPrograms()}:$PATH PGHOST=${directory} PGUSER=orion PGDATABASE=postgres LC_ALL=C`;
  const server = `-k ${directory} -c listen_addresses= ${settings}`;
  const run = async (script: string, ...args: readonly string[]): Promise<string> =>
    (await execute('/bin/sh', ['-ec', `${variables}\n${script}`, ...args])).stdout;
  const ask = async (query: string): Promise<number> => Number(await run('psql -XAtc "$0"', query));
  const service = `${variables} PGDATA="$ORION_VOLUME_DB/pg"
if [ ! -d "$PGDATA" ]; then
  ${notAsRoot} initdb --no-sync --data-checksums --wal-segsize=4 --auth=trust --username=orion
  ${notAsRoot} pg_ctl start -o "${server} -F -p 1"
  pgbench --port=1 --initialize --quiet --scale=${scale}
  psql --port=1 -Xc 'create extension amcheck'
  ${notAsRoot} pg_ctl stop --timeout=600
fi
exec ${notAsRoot} postgres ${server}`;
  return {
    command: ['/bin/sh', '-ec', service],
    ask,
    committed: () => ask('select count(*) from pgbench_history'),
    async check(copy) {
      fs.rmSync(join(copy, 'pg/postmaster.pid'), { force: true });
      const single = `postgres --single -F -c exit_on_error=on -D "$1/pg" postgres`;
      const output = await run(`echo "$0" | ${notAsRoot} ${single}`, sums, copy);
      if (!output.includes('balanced = "t"')) throw new Error(`the sums differ: ${output}`);
      return Number(/transactions = "(\d+)"/.exec(output)?.[1]);
    },
    load() {
      const mix = checkpointEvery === undefined ? '' : `--builtin=tpcb-like@${checkpointEvery} --file=-`;
      const pgbench = `echo checkpoint | pgbench --no-vacuum --client=${clients} --time=3600 ${mix}`;
      const script = `${variables}; while :; do ${pgbench}; sleep 0.02; done`;
      const shell = spawn('/bin/sh', ['-c', script], { stdio: 'ignore', detached: true });
      const exited = once(shell, 'exit');
      return async () => {
        if (shell.pid !== undefined) process.kill(-shell.pid, 'SIGKILL');
        await exited;
      };
    },
  };
}

/** A Python program that calls `report` after each commit, and one that prints the count of a copy. Both start in the data. */
function python(directory: string, programs: { readonly service: string; readonly check: string }): Database {
  const file = join(directory, 'committed');
  const prelude = `import os
os.chdir(os.environ['ORION_VOLUME_DB'])
committed = os.open(${JSON.stringify(file)}, os.O_WRONLY | os.O_CREAT)
def report(count): os.pwrite(committed, b'%12d' % count, 0)
`;
  return {
    command: ['python3', '-c', prelude + programs.service],
    // A read may overlap a write, so only two equal ones count.
    async committed() {
      for (;;) {
        const [first, second] = [fs.readFileSync(file, 'latin1'), fs.readFileSync(file, 'latin1')];
        if (first === second) return Number(first);
      }
    },
    check: async (cwd) => Number((await execute('python3', ['-c', programs.check], { cwd })).stdout),
  };
}

/** Transfers between accounts, in WAL mode. `isMapped`: SQLite reads its file through mmap, besides sharing its index that way. */
export function sqlite(
  directory: string,
  { megabytes, isMapped }: { megabytes: number; isMapped: boolean },
): Database {
  const accounts = megabytes * 1_000;
  const service = `import random, sqlite3
db = sqlite3.connect('ledger.db', isolation_level=None)
db.executescript("""
  pragma journal_mode = wal; pragma synchronous = normal; pragma wal_autocheckpoint = 200; pragma mmap_size = ${isMapped ? 2 ** 30 : 0};
  begin;
  create table if not exists accounts (id integer primary key, balance, filler);
  with recursive ids(id) as (select 0 union all select id + 1 from ids where id < ${accounts})
    insert or ignore into accounts select id, 0, randomblob(950) from ids;
  commit; pragma wal_checkpoint(truncate)""")
while True:
    amount = random.randrange(1, 1000000)
    db.execute('begin')
    for change in (amount, -amount):
        db.execute('update accounts set balance = balance + ? where id = ?', (change, random.randint(1, ${accounts})))
    count, = db.execute('update accounts set balance = balance + 1 where id = 0 returning balance').fetchall()[0]
    db.execute('commit')
    report(count)`;
  const check = `import sqlite3
db = sqlite3.connect('ledger.db')
assert db.execute('pragma integrity_check').fetchall() == [('ok',)]
assert db.execute('select count(*), sum(balance) from accounts where id > 0').fetchone() == (${accounts}, 0)
print(db.execute('select balance from accounts where id = 0').fetchone()[0])`;
  return python(directory, { service, check });
}

/** Writes only through mmap, as LMDB can, so the file's times stand still. Each sweep puts its number into every page, in order. */
export function mappedFile(directory: string): Database {
  const service = `import itertools, mmap
file = open('pages', 'w+b')
file.truncate(4 << 20)
pages = memoryview(mmap.mmap(file.fileno(), 0)).cast('Q')
for sweep in itertools.count(1):
    for at in range(0, len(pages), 512): pages[at] = sweep
    report(sweep)`;
  const check = `sweeps = list(memoryview(open('pages', 'rb').read()).cast('Q')[::512])
assert len(sweeps) == 1024 and sweeps == sorted(sweeps, reverse=True) and sweeps[0] - sweeps[-1] <= 1
print(sweeps[-1])`;
  return python(directory, { service, check });
}
