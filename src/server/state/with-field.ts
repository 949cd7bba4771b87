// Optional fields of rows are absent rather than empty, so that equal states have equal rows.

/** `part` with `value` as its `key`, or without that key if `value` is undefined or an empty list. */
export function withField<Part extends object, Key extends keyof Part>(
  part: Part,
  key: Key,
  value: Part[Key],
): Part {
  const next = { ...part, [key]: value };
  if (value === undefined || (Array.isArray(value) && value.length === 0)) Reflect.deleteProperty(next, key);
  return next;
}
