// Memoises the last call of a function. One entry needs no limit and no invalidation.

export function rememberLast<Key, Reply>(responseTo: (key: Key) => Reply): (key: Key) => Reply {
  let last: { readonly key: Key; readonly answer: Reply } | undefined;
  return (key) => {
    if (last === undefined || last.key !== key) last = { key, answer: responseTo(key) };
    return last.answer;
  };
}
