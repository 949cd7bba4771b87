// MongoDB. It gets documents in a collection with an index through Python's driver.

import { quoted } from '../../machines/machine.ts';
import { contentOf, type Data, digestOf, overwrite, type RealApp, type Site } from '../app.ts';
import { request, runClient } from '../clients.ts';
import { mongo } from './images.ts';

const documentsPerBatch = 500;

/** A program in which `db` is the app's database. Writes return once they are in the journal. */
const programFor = (host: string, lines: string): string => `import hashlib, json, sys, pymongo
db = pymongo.MongoClient('${host}', username='root', password='password-of-mongo', journal=True, retryWrites=False, retryReads=False).shop
${lines}`;

const python = ({ address }: Site, lines: string, ...args: readonly string[]): Promise<string> =>
  runClient(mongo, 'python3', '-c', programFor(address, lines), ...args);

const insert = `batch, text = sys.argv[1:]
db.orders.insert_many({'batch': batch, 'number': n, 'text': text[n * 100:][:100]} for n in range(${documentsPerBatch}))
db.state.replace_one({'_id': 'latest'}, {'batch': batch}, upsert=True)`;

const list = `data = {'latest': db.state.find_one('latest')['batch']}
for batch in db.orders.distinct('batch'):
  text = ''.join(order['text'] for order in db.orders.find({'batch': batch}).sort('number'))
  data['orders ' + batch] = hashlib.sha256(text.encode()).hexdigest()
print(json.dumps(data))`;

/** It skips the files of a collection with unsaved changes, with only a warning. */
const validate = `db.client.admin.command('fsync')
for name in ['orders', 'state']:
  result = db.command('validate', name, full=True)
  if not result['valid']: sys.exit(f'{name} is not valid: {result["errors"]}')
  if result['warnings']: sys.exit(f'{name}: {result["warnings"]}')`;

const printFile = `db.client.admin.command('fsync')
print(db.command('collStats', 'orders')['wiredTiger']['uri'].split(':')[-1])`;

export const mongodb: RealApp = {
  name: 'mongodb',
  images: [mongo],
  // Once it takes connections, it tells browsers that they have the wrong port.
  probe: ({ address }) => request(`http://${address}:27017/`),
  setUp: (site) => python(site, `db.orders.create_index([('batch', 1), ('number', 1)], unique=True)`),
  async write(site, batch) {
    const text = contentOf(`orders ${batch}`, documentsPerBatch * 100);
    await python(site, insert, batch, text);
    return { [`orders ${batch}`]: digestOf(text), latest: batch };
  },
  read: async (site) => JSON.parse(await python(site, list)) as Data,
  checks: [
    {
      name: 'validate',
      run: (site) => python(site, validate),
      damage: {
        service: 'db',
        script: `file=/data/db/$(python3 -c ${quoted(programFor('127.0.0.1', printFile))}).wt
          ${overwrite('$file', 40_000)}`,
        // The server aborts when the validation reads that block.
        finding: /errors\.AutoReconnect/,
      },
    },
  ],
};
