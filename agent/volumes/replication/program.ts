// The copier: the process that reads, sends and receives the data of volumes, so that the agent never waits for that work.
// Arguments: the agent's directory, the node's name, the stamp of the place, and the named disks. orders/copier-process.ts runs it.

import { setFlagsFromString } from 'node:v8';
import { isOrionError } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { defaultPorts } from '../../../src/model/network/default-ports.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { NodeTransport } from '../../network/node-transport.ts';
import { Ancestry } from '../copier/ancestry.ts';
import { Copies } from '../copier/copies.ts';
import { recordedIndexIn } from '../copier/ledger.ts';
import { Sender } from '../copier/sender.ts';
import { SharedEntries } from '../copier/shared-entries.ts';
import type { LiveVolume } from '../copier/thin-data.ts';
import { VolumeDirectories } from '../directories.ts';
import { moveDurably, VolumeLayout } from '../layout.ts';
import type { HeldGeneration } from '../orders/extension.ts';
import { volumesDirectoryOf } from '../paths.ts';
import { isDiskError } from '../places/disk-errors.ts';
import { guardOfCopier } from '../places/identity.ts';
import { type LentDisk, shelvesOf, siteOfLent } from '../places/lent-disks.ts';
import { memoryDirectoryOf } from '../places/memory.ts';
import type { Disks } from '../places/sites.ts';
import { Senders } from '../places/spare.ts';
import type { AgentCalls, CopierCalls, CopierConfig, CopierState, Loan } from './calls.ts';
import { Holding } from './holding.ts';
import { jobs } from './jobs.ts';
import { KeptTransfers } from './kept-transfers.ts';
import { LineageChecks } from './lineage-checks.ts';
import { Link, type LinkMessage } from './link.ts';
import { Owning } from './owning.ts';
import { writersThrough } from './writers.ts';

// All its work is crash-safe, and must not outlast the agent that checks its orders.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
if (!process.connected) process.exit(1);

// By default, the garbage of one pass over a large index doubles its memory.
setFlagsFromString('--heap-growing-percent=20');

/** How often it compares its records with the disk, besides at each use. */
const recheckMs = 5_000;

const [directory = '', nodeId = '', stamp = '', disksJson = '[]'] = process.argv.slice(2);
// The agent starts another copier once the place is back.
const place = guardOfCopier(volumesDirectoryOf(directory), stamp || undefined, () => process.exit(1));
const lent = JSON.parse(disksJson) as readonly LentDisk[];
const named = lent.map((one) => siteOfLent(one, () => process.exit(1)));
let placements: CopierConfig['placements'];
const disks: Disks = { list: () => named, ordered: (uid) => placements?.find((one) => one.uid === uid) };
const layout = new VolumeLayout(directory, place, disks);
const directories = new VolumeDirectories(directory, place, disks);
/** Messages wait here until the copies are loaded. */
const early: unknown[] = [];
const keepEarly = (message: unknown): void => void early.push(message);
process.on('message', keepEarly);

const directoryOfCopies = layout.prepare('copies');
const shelves = shelvesOf(layout.sites, lent);
const copies = await Copies.open({ directory: directoryOfCopies, shelves });
const sender = new Sender({
  directory: layout.prepare('sending'),
  homeOf: (uid) => layout.pathOf('sending', uid),
});
const log: Log = (fields, message) => notifyAgent('log', { fields, message });
let heldUids: readonly string[] = [];
let members: CopierConfig['members'];
const transport = new NodeTransport({
  firstPort: defaultPorts.copies,
  members: () => members,
  onChange,
  onConnection: (stream, from) =>
    holding.receive(stream, from, (offer, channel) => keptTransfers.receive(offer, channel, from)),
  log,
});
let diskErrors = 0;
const onError = (error: unknown): void => {
  diskErrors += Number(isDiskError(error));
  if (isOrionError(error, 'DISK_FULL')) onKeptChange(); // A holder may have given up an entry.
};
const ancestry = new Ancestry();
const lineageChecks = new LineageChecks({
  ancestry,
  layout,
  directories,
  memory: memoryDirectoryOf(directory),
  onChange,
});
const holding = new Holding({
  nodeId,
  copies,
  ancestry,
  versions: layout.versions,
  place,
  onError,
  onChange,
  log,
});
const liveOf = ({ name, uid }: VolumeId): LiveVolume => ({
  data: directories.dataOf(name),
  sent: recordedIndexIn(layout.pathOf('sending', uid)),
});
let keptChanges = 0;
const onKeptChange = (): void => {
  keptChanges += 1;
  onChange();
};
const sharedEntries = new SharedEntries({
  copies,
  shelves,
  versions: layout.versions,
  liveOf,
  onChange: onKeptChange,
  log,
});
const keptTransfers: KeptTransfers = new KeptTransfers({
  nodeId,
  copies,
  holding,
  layout,
  transport,
  liveOf,
  onKeptChange,
  onChange,
  log,
});
const owning = new Owning({
  sharedEntries,
  nodeId,
  sender,
  senders: new Senders(sender, layout, directory),
  lineageChecks,
  onError,
  transport,
  layout,
  directories,
  writersOf: (volumes) => writersThrough(link, volumes),
  onChange,
  log,
});

const lend =
  ({ id }: Loan) =>
  (held: readonly HeldGeneration[], signal?: AbortSignal): Promise<void> =>
    link.call(
      'read',
      {
        id,
        held: held.map(({ name, uid, generation, data, version }) => ({
          name,
          uid,
          generation,
          data,
          version,
        })),
      },
      signal && { signal },
    );

const link: Link<CopierCalls, AgentCalls> = new Link<CopierCalls, AgentCalls>(
  (message) => process.send?.(message, undefined, undefined, () => {}),
  {
    configure(config: CopierConfig) {
      const { credentials, insecure, held } = config;
      heldUids = held.flatMap(({ volumes }) => volumes.map(({ uid }) => uid));
      ({ members, placements } = config);
      transport.onMembers();
      const listens = heldUids.length > 0 || config.keptTransfers?.some(({ to }) => to === nodeId) === true;
      void transport.configure({ credentials, insecure, listens, directory });
      ancestry.forgetAllBut(new Set(placements?.map(({ uid }) => uid)));
      holding.configure(config);
      lineageChecks.configure(config);
      void sharedEntries.configure(config.owned.flatMap(({ volumes }) => volumes.map(({ uid }) => uid)));
      owning.configure(config);
      keptTransfers.configure(config);
      reported = '';
      onChange();
    },
    copy: (request, work) => owning.copy(request, work),
    verify: (volumes, work) => owning.verify(volumes, work),
    copyLast: (_, work) => owning.copyLast(work),
    job: ({ name, input }, work) =>
      jobs[name](input as never, {
        ...work,
        copyLocally: (volumes, to) => owning.copyLocally(volumes, to, work),
        keepForRollout: (request) => owning.keepForRollout(request, work),
        stageThin: (source) => holding.stageThin(source, liveOf(source), work),
        verifyCopy: (uid) => holding.verifyNow(uid, work.signal),
      }),
    hold: (loan, { signal }) => holding.hold(loan, signal, lend(loan)),
    take: (loan) => holding.take(loan.volumes, (taken) => owning.inherit(taken, () => lend(loan)(taken))),
    adopt: async (copy) => {
      const data = directories.dataOf(copy.name);
      if (await copies.adopt(copy, data, sender).finally(onChange)) void holding.verify(copy);
    },
    revert: ({ name, uid, epoch, id, to }) =>
      holding.revert(uid, layout.pathOf('kept', id), (copy) => {
        const generation = { epoch, number: 0, time: new Date().toISOString() };
        return owning.inherit([{ ...copy, name, uid, generation, isVerified: false }], async () =>
          moveDurably(copy.data, to),
        );
      }),
    setAside: ({ uid }) => holding.setAside(uid),
    remove: ({ uid }) => holding.remove(uid),
  },
);

let isReportDue = false;
/** The last state, since each report makes the agent review its volumes. A new configuration always gets one. */
let reported = '';

function onChange(): void {
  if (isReportDue) return;
  isReportDue = true;
  // Before the result of a call that has caused the change.
  queueMicrotask(() => {
    isReportDue = false;
    place.use();
    const [own, held] = [owning.state(), holding.state()];
    const warnings = [...own.warnings, ...keptTransfers.warnings(), ...listenWarnings()];
    const state = {
      ...own,
      ...held,
      ...lineageChecks.state(),
      diskErrors,
      keptChanges,
      warnings,
      progress: [...own.progress, ...held.progress, ...keptTransfers.progress()],
      notices: [...(own.notices ?? []), ...(held.notices ?? [])],
      ...(transport.port !== undefined && { port: transport.port }),
    };
    const last = reported;
    reported = JSON.stringify(state);
    if (reported !== last) notifyAgent('state', state);
  });
}

function listenWarnings(): CopierState['warnings'] {
  const { problem } = transport;
  if (problem === undefined) return [];
  const message = `a holder cannot listen for copies: ${problem}`;
  return heldUids.map((uid) => ({ uid, message, stopsCopies: true }));
}

function notifyAgent<Name extends 'log' | 'state'>(name: Name, input: Parameters<AgentCalls[Name]>[0]): void {
  link.call(name, input as never).catch(() => {});
}

setInterval(() => {
  place.use();
  copies.recheck();
  onChange();
}, recheckMs);

function onMessage(message: unknown): void {
  place.use();
  link.onMessage(message as LinkMessage);
}

process.on('message', onMessage).off('message', keepEarly);
for (const message of early.splice(0)) onMessage(message);
