// The program of the ledger service (ledger.ts): it checks its volumes, and then writes rows until a second after SIGTERM.

import { nowMs } from '../history.ts';
import { inspect, writeRow } from './rows.ts';
import { record } from './trace.ts';

const { ORION_VOLUME_DEBIT = '', ORION_VOLUME_CREDIT = '', ORION_NODE_ID, TRACE = '' } = process.env;
const directories = { debit: ORION_VOLUME_DEBIT, credit: ORION_VOLUME_CREDIT };
const name = `${ORION_NODE_ID}/${process.pid}/${Math.round(nowMs())}`; // pids repeat in a long run

const found = inspect(directories);
let { rows } = found;
record(TRACE, { process: name, rows, found });

const timer = setInterval(() => {
  try {
    writeRow(directories, rows, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOSPC') return;
    throw error;
  }
  rows += 1;
  record(TRACE, { process: name, rows });
}, 20);

process.on('SIGTERM', () => setTimeout(() => clearInterval(timer), 1_000));
