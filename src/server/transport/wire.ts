// Validates messages from other peers before anything relies on them. Hand-written instead of a schema,
// because it runs for every message and there are few kinds.
// W1. A value that passes satisfies its type; an invalid one gives `undefined`, never an exception.

import type { Alarm, CallReply, ForwardReply, PeerMessage } from '../peer/ports.ts';
import { isRaftMessage } from './raft-wire.ts';
import {
  asFields,
  type Fields,
  isBytes,
  isCount,
  isFlag,
  isSmallList,
  isSnapshot,
  isText,
} from './shapes.ts';

const alarmKinds: Readonly<Record<Alarm['kind'], true>> = {
  corruption: true,
  'disk-full': true,
  'state-differs': true,
  'disk-stalled': true,
  outdated: true,
  archives: true,
};

/**
 * A message on a standing link; `unknown` for a kind that a later version may have; undefined when it is not of that shape.
 * Alarms of unknown kinds are left out.
 */
export function parsePeerMessage(value: unknown): PeerMessage | 'unknown' | undefined {
  const it = asFields(value);
  const isMessage = it === undefined ? false : isPeerMessage(it);
  if (isMessage === 'unknown') return isMessage;
  if (!isMessage) return undefined;
  const message = value as PeerMessage;
  if (message.kind !== 'alarms') return message;
  return { kind: 'alarms', alarms: message.alarms.filter(({ kind }) => Object.hasOwn(alarmKinds, kind)) };
}

function isPeerMessage(it: Fields): boolean | 'unknown' {
  switch (it['kind'] as PeerMessage['kind']) {
    case 'raft':
      return isRaftMessage(asFields(it['message']));
    case 'forward':
      return isCount(it['requestId']) && isCount(it['term']) && isBytes(it['data']);
    case 'forwardAnswer':
      return isCount(it['requestId']) && isForwardReply(asFields(it['answer']));
    case 'call':
      return isCount(it['requestId']) && isCount(it['term']) && isLeaderRequest(asFields(it['request']));
    case 'callAnswer':
      return isCount(it['requestId']) && isCallReply(asFields(it['answer']));
    case 'stateHash':
      return isCount(it['index']) && isText(it['hash']);
    case 'alarms':
      return isSmallList(it['alarms'], isAlarm);
    case 'figures':
      return isFlag(it['asks']) && isCount(it['wallMs']) && isStats(asFields(it['figures']));
    case 'snapshotOffer':
      return isCount(it['transfer']) && isCount(it['term']) && isSnapshot(it['snapshot']);
    case 'snapshotAccept':
      return (
        isCount(it['transfer']) && (it['from'] === undefined || isCount(it['from'])) && isCount(it['index'])
      );
    case 'snapshotChunk':
      return [it['transfer'], it['number'], it['checksum']].every(isCount) && isBytes(it['bytes']);
    case 'snapshotChunkTaken':
      return isCount(it['transfer']) && isCount(it['number']);
    case 'snapshotEnd':
      return isCount(it['transfer']) && isCount(it['chunks']);
    case 'snapshotTaken':
      return isCount(it['transfer']) && isCount(it['index']);
    case 'snapshotFailed':
    case 'snapshotCancelled':
      return isCount(it['transfer']) && isText(it['reason']);
    default:
      return isText(it['kind']) ? 'unknown' : false;
  }
}

function isAlarm(value: unknown): boolean {
  const it = asFields(value);
  return isText(it?.['peer']) && isText(it['kind']) && isText(it['message']) && isCount(it['sinceMs']);
}

function isStats(it: Fields | undefined): boolean {
  const fsyncP99Ms = it?.['fsyncP99Ms'];
  const isTime = fsyncP99Ms === null || (Number.isFinite(fsyncP99Ms) && Number(fsyncP99Ms) >= 0);
  return isTime && isCount(it?.['logBytes']) && isCount(it?.['appliedIndex']);
}

function isForwardReply(it: Fields | undefined): boolean {
  switch (it?.['kind'] as ForwardReply['kind'] | undefined) {
    case 'applied':
      return isCount(it?.['index']);
    case 'refused':
      return ['NOT_LEADER', 'BUSY', 'OVERTAKEN', 'UNKNOWN_COMMAND'].includes(String(it?.['reason']));
    case 'unknown':
      return true;
    default:
      return false;
  }
}

function isLeaderRequest(it: Fields | undefined): boolean {
  switch (it?.['kind'] as Extract<PeerMessage, { kind: 'call' }>['request']['kind'] | undefined) {
    case 'add':
      return (
        [it?.['id'], it?.['api'], it?.['raft']].every(isText) &&
        (it?.['as'] === 'voter' || it?.['as'] === 'learner') &&
        isFlag(it['replace']) &&
        isOrigin(asFields(it['origin']))
      );
    case 'remove':
    case 'promote':
      return isText(it?.['id']) && isOrigin(asFields(it['origin']));
    case 'transfer':
      return it?.['to'] === undefined || isText(it['to']);
    case 'stats':
      return true;
    default:
      return false;
  }
}

function isOrigin(it: Fields | undefined): boolean {
  return ['actor', 'method', 'path', 'from', 'agent', 'operation'].every((key) => isText(it?.[key]));
}

function isCallReply(it: Fields | undefined): boolean {
  switch (it?.['kind'] as CallReply['kind'] | undefined) {
    case 'failed':
      return isText(it?.['code']) && isText(it['message']);
    case 'done':
    case 'refused':
    case 'unknown':
      return true;
    default:
      return false;
  }
}
