// Writes and reads protocol buffers by the numbers of their fields. It supports unsigned varints and length-delimited values.

type Value = string | number | bigint | Uint8Array;

/** By the number of the field. A list is a repeated field, and a nested message is passed encoded. */
type Fields = Readonly<Record<number, Value | readonly Value[] | undefined>>;

const wireType = { varint: 0, delimited: 2 };

export function encode(fields: Fields): Buffer {
  const parts = Object.entries(fields).flatMap(([number, values = []]) =>
    [values].flat().flatMap((value) => {
      const tag = Number(number) * 8;
      if (typeof value === 'number' || typeof value === 'bigint')
        return [varintOf(tag + wireType.varint), varintOf(value)];
      const bytes = typeof value === 'string' ? Buffer.from(value) : value;
      return [varintOf(tag + wireType.delimited), varintOf(bytes.length), bytes];
    }),
  );
  return Buffer.concat(parts);
}

/** The value of a `map` field. */
export const encodeMap = (map: Readonly<Record<string, Value>>): readonly Buffer[] =>
  Object.entries(map).map(([key, value]) => encode({ 1: key, 2: value }));

function varintOf(value: number | bigint): Buffer {
  const bytes: number[] = [];
  let rest = BigInt(value);
  for (; rest >= 128n; rest >>= 7n) bytes.push(128 + Number(rest % 128n));
  return Buffer.of(...bytes, Number(rest));
}

/** The values of a length-delimited field. */
export const bytesIn = (message: Buffer, field: number): readonly Buffer[] =>
  valuesIn(message, field).filter((value) => typeof value !== 'number');

export const textIn = (message: Buffer, field: number): string => bytesIn(message, field).join('');

export const numberIn = (message: Buffer, field: number): number =>
  valuesIn(message, field).find((value) => typeof value === 'number') ?? 0;

function valuesIn(message: Buffer, field: number): readonly (Buffer | number)[] {
  const values: (Buffer | number)[] = [];
  let at = 0;
  const varint = (): number => {
    const byte = message[at++] ?? 0;
    return byte < 128 ? byte : byte - 128 + 128 * varint();
  };
  while (at < message.length) {
    const [tag, number] = [varint(), varint()];
    const isDelimited = tag % 8 === wireType.delimited;
    if (tag >> 3 === field) values.push(isDelimited ? message.subarray(at, at + number) : number);
    if (isDelimited) at += number;
  }
  return values;
}
