// Locates the fields of a JSON or multipart body, without decoding their values.
//
// Why not JSON.parse: on a large body it blocks all routes for up to seconds, and serialising again would change large integers.
// The model's server validates the values.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { parseJson } from '../../lib/json.ts';
import { invalidRequest, type ModelError } from './errors.ts';
import { gatewayLimits } from './limits.ts';

export interface Field {
  /** Empty for an element of an array. */
  readonly name: string;
  /** A view of the body. */
  readonly value: Buffer;
}

const { fieldBytesMax, sliceBytes } = gatewayLimits;
const [quote, backslash, comma, colon] = [0x22, 0x5c, 0x2c, 0x3a];
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d];

const invalidJson = (): ModelError => invalidRequest('The request body is not valid JSON.');
const invalidForm = (): ModelError => invalidRequest('The request body is not a valid multipart form.');

/** Undefined if the value is absent, invalid or too long. */
export function decodeJson(value: Buffer | undefined): unknown {
  if (value === undefined || value.length > fieldBytesMax) return undefined;
  return parseJson(value.toString());
}

/** The first `countMax` members of an object, or elements of an array. Other values have none. */
export async function jsonFields(json: Buffer, countMax: number): Promise<readonly Field[]> {
  const scanner = new JsonScanner(json, countMax);
  while (scanner.scanSlice()) await nextTurn();
  return scanner.fields;
}

class JsonScanner {
  readonly fields: Field[] = [];
  readonly #json: Buffer;
  readonly #countMax: number;
  #at = 0;
  #depth = 0;
  #isInString = false;
  /** Where the current name or value begins. */
  #start = 0;
  #name: string | undefined;

  constructor(json: Buffer, countMax: number) {
    this.#json = json;
    this.#countMax = countMax;
  }

  /** Returns whether there is more to scan. */
  scanSlice(): boolean {
    const json = this.#json;
    for (const end = Math.min(json.length, this.#at + sliceBytes); this.#at < end; this.#at += 1) {
      const byte = json[this.#at];
      if (byte === quote) this.#isInString = !this.#isInString;
      else if (this.#isInString) this.#at += byte === backslash ? 1 : 0;
      else if (byte === openBrace || byte === openBracket) {
        if (this.#depth === 0) this.#start = this.#at + 1;
        this.#depth += 1;
      } else if (byte === closeBrace || byte === closeBracket) {
        this.#depth -= 1;
        if (this.#depth === 0) this.#endValue();
        if (this.#depth <= 0) return false;
      } else if (this.#depth === 1 && byte === colon) this.#endName();
      else if (this.#depth === 1 && byte === comma) {
        this.#endValue();
        if (this.fields.length === this.#countMax) return false;
      }
    }
    if (this.#at >= json.length && this.#depth > 0) throw invalidJson();
    return this.#at < json.length;
  }

  #endName(): void {
    const name = decodeJson(this.#take());
    if (typeof name !== 'string' || this.#name !== undefined) throw invalidJson();
    this.#name = name;
  }

  #endValue(): void {
    this.fields.push({ name: this.#name ?? '', value: this.#take() });
    this.#name = undefined;
  }

  #take(): Buffer {
    const taken = this.#json.subarray(this.#start, this.#at);
    this.#start = this.#at + 1;
    return taken;
  }
}

/** Stricter than RFC 7578, so that no server reads another name from it. */
const disposition =
  /^content-disposition: *form-data; *name=("?)([\w.[\]-]+)\1(?:; *filename\*?=(?:"(?:[^"\\]|\\.)*"|[^";]*))*$/i;

/** The first `countMax` fields of a `multipart/form-data` body. */
export async function formFields(
  form: Buffer,
  contentType: string,
  countMax: number,
): Promise<readonly Field[]> {
  const boundary =
    /^[^;]+(?:; *charset=[\w-]+)?; *boundary=("?)([^";\\]{1,70})\1(?:; *charset=[\w-]+)?$/i.exec(
      contentType,
    )?.[2];
  if (boundary === undefined) throw invalidForm();
  const delimiter = Buffer.from(`--${boundary}`, 'latin1');
  if (!form.subarray(0, delimiter.length).equals(delimiter)) throw invalidForm();
  const fields: Field[] = [];
  let rest = form.subarray(delimiter.length);
  while (rest.toString('latin1', 0, 2) !== '--' && fields.length < countMax) {
    const end = await indexOf(rest, delimiter);
    fields.push(formField(rest.subarray(0, end)));
    rest = rest.subarray(end + delimiter.length);
  }
  if (fields.length < countMax && rest.length > '--\r\n\r\n'.length) throw invalidForm();
  return fields;
}

/** `part`: everything between two delimiters. */
function formField(part: Buffer): Field {
  const headEnd = part.subarray(0, fieldBytesMax).indexOf('\r\n\r\n');
  if (headEnd === -1 || part.toString('latin1', part.length - 2) !== '\r\n') throw invalidForm();
  const lines = part.toString('latin1', 0, headEnd).split(/\r?\n(?![ \t])/);
  const [line = '', ...others] = lines.filter((one) => /^content-disposition/i.test(one));
  const name = disposition.exec(line)?.[2];
  if (name === undefined || others.length > 0) throw invalidForm();
  return { name, value: part.subarray(headEnd + 4, -2) };
}

async function indexOf(bytes: Buffer, delimiter: Buffer): Promise<number> {
  for (let from = 0; from < bytes.length; from += sliceBytes) {
    await nextTurn();
    const at = bytes.subarray(from, from + sliceBytes + delimiter.length).indexOf(delimiter);
    if (at !== -1) return from + at;
  }
  throw invalidForm();
}
