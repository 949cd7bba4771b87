// FNV-1a, 32 bits: for what every machine and browser derives from a name in the same way. Nothing secret rests on it.

export function fnv1a(text: string): number {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
  return hash;
}
