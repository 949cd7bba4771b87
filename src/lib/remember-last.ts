// Memoises the last call of a function. One entry needs no limit and no invalidation.

export function rememberLast<Key, Answer>(responseTo: (key: Key) => Answer): (key: Key) => Answer {
  let last: { readonly key: Key; readonly answer: Answer } | undefined;
  return (key) => {
    if (last === undefined || last.key !== key) last = { key, answer: responseTo(key) };
    return last.answer;
  };
}
