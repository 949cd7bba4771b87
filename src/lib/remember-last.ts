// A cache of one answer, for questions that come many times in a row. It needs no bound and no invalidation.

/** `responseTo`, which is not called again for the key that it was called with last. */
export function rememberLast<Key, Answer>(responseTo: (key: Key) => Answer): (key: Key) => Answer {
  let last: { readonly key: Key; readonly answer: Answer } | undefined;
  return (key) => {
    if (last === undefined || last.key !== key) last = { key, answer: responseTo(key) };
    return last.answer;
  };
}
