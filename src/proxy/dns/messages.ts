// Parses and encodes DNS messages (RFC 1035; RFC 6891 for EDNS).
//
// M1. A response echoes the question byte for byte, because some clients randomise its case to recognise it.

import { type Answer, decode, encode, RECURSION_AVAILABLE, RECURSION_DESIRED } from 'dns-packet';
import { nameLimits } from './limits.ts';

/** The largest UDP response without EDNS. */
const plainBytes = 512;
/** The largest UDP message offered and sent. Larger packets get fragmented or lost. */
const udpBytesMax = 1_232;

export const rcodes = {
  ok: 0,
  malformed: 1,
  failed: 2,
  noName: 3,
  notImplemented: 4,
  refused: 5,
} as const;
type Rcode = (typeof rcodes)[keyof typeof rcodes];

const headerBytes = 12;
const responseBit = 0x80;
const truncatedBit = 0x02;

export interface Question {
  /** In lower case, without a dot at the end. A dot within a label has a backslash before it. */
  readonly name: string;
  /** Numbers as in the message: types that this build does not know are forwarded as well. */
  readonly type: number;
  readonly class: number;
  /** The original bytes (M1). */
  readonly bytes: Buffer;
}

export interface Query {
  readonly message: Buffer;
  readonly question: Question;
  /** Absent: the client does not speak EDNS. */
  readonly edns: { readonly version: number } | undefined;
  /** The client's limit for a UDP response. */
  readonly bytesMax: number;
}

/** An invalid query, with the response to send, if any. */
export interface BadQuery {
  readonly answer: Buffer | undefined;
}

export function readQuery(message: Buffer): Query | BadQuery {
  // Never respond to a response: two servers would loop forever.
  if (message.length < headerBytes || isResponse(message)) return { answer: undefined };
  if (((message[2] ?? 0) >> 3) % 16 !== 0) return { answer: bareResponse(message, rcodes.notImplemented) };
  const question = message.length > nameLimits.queryBytesMax ? undefined : questionOf(message);
  if (question === undefined) return { answer: bareResponse(message, rcodes.malformed) };
  try {
    const { additionals = [] } = decode(message);
    const edns = additionals.find((record) => record.type === 'OPT');
    const size = edns?.type === 'OPT' ? edns.udpPayloadSize : plainBytes;
    return {
      message,
      question,
      edns: edns?.type === 'OPT' ? { version: edns.ednsVersion } : undefined,
      bytesMax: Math.max(plainBytes, Math.min(size, udpBytesMax)),
    };
  } catch {
    return { answer: bareResponse(message, rcodes.malformed) };
  }
}

export const isResponse = (message: Buffer): boolean => ((message[2] ?? 0) & responseBit) !== 0;
export const isTruncated = (message: Buffer): boolean => ((message[2] ?? 0) & truncatedBit) !== 0;
export const rcodeOf = (message: Buffer): number => (message[3] ?? 0) & 0x0f;

/** The question of a message; undefined unless it has exactly one. */
export function questionOf(message: Buffer): Question | undefined {
  if (message.length < headerBytes || message.readUInt16BE(4) !== 1) return undefined;
  const labels: string[] = [];
  let at = headerBytes;
  for (;;) {
    const length = message[at];
    if (length === undefined || length > 63) return undefined; // A question cannot contain a compression pointer.
    at += 1;
    if (length === 0) break;
    labels.push(message.toString('latin1', at, at + length).replace(/[.\\]/g, '\\$&'));
    at += length;
  }
  if (at + 4 > message.length || at - headerBytes > 255) return undefined;
  return {
    name: labels.join('.').toLowerCase(),
    type: message.readUInt16BE(at),
    class: message.readUInt16BE(at + 2),
    bytes: message.subarray(headerBytes, at + 4),
  };
}

export interface Reply {
  readonly rcode: Rcode;
  readonly isAuthoritative?: boolean;
  readonly answers?: readonly Answer[];
  readonly authorities?: readonly Answer[];
  readonly additionals?: readonly Answer[];
}

/** BADVERS: only EDNS version 0 exists. */
const badVersion = 1;

export function writeReply({ message, question, edns }: Query, reply: Reply): Buffer {
  const isNewer = edns !== undefined && edns.version !== 0;
  const opt: Answer = {
    type: 'OPT',
    name: '.',
    udpPayloadSize: udpBytesMax,
    extendedRcode: isNewer ? badVersion : 0,
    ednsVersion: 0,
    flags: 0,
    flag_do: false,
    options: [],
  };
  const { rcode, answers = [], authorities = [], additionals = [] } = isNewer ? { rcode: rcodes.ok } : reply;
  const encoded = encode({
    type: 'response',
    id: message.readUInt16BE(0),
    flags:
      rcode |
      (message.readUInt16BE(2) & RECURSION_DESIRED) |
      RECURSION_AVAILABLE |
      (reply.isAuthoritative === true ? authoritative : 0),
    answers: [...answers],
    authorities: [...authorities],
    additionals: edns === undefined ? [...additionals] : [...additionals, opt],
  });
  encoded.writeUInt16BE(1, 4);
  return Buffer.concat([encoded.subarray(0, headerBytes), question.bytes, encoded.subarray(headerBytes)]); // M1
}

const authoritative = 0x04_00;

/** The response to a message of which only the header could be parsed. */
function bareResponse(message: Buffer, rcode: Rcode): Buffer {
  const answer = Buffer.alloc(headerBytes);
  message.copy(answer, 0, 0, 3);
  answer[2] = ((answer[2] ?? 0) & 0x79) | responseBit;
  answer[3] = rcode;
  return answer;
}

/** Drops the records if `answer` exceeds `bytesMax`. A UDP client then retries over TCP. */
export function fitting(answer: Buffer, { question }: Query, bytesMax: number): Buffer {
  if (answer.length <= bytesMax) return answer;
  const short = Buffer.concat([answer.subarray(0, headerBytes), question.bytes]);
  short[2] = (short[2] ?? 0) | truncatedBit;
  short.fill(0, 6, headerBytes);
  return short;
}
