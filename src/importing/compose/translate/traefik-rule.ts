// The hosts and paths that the rule of a Traefik router matches.

export interface Match {
  readonly host?: string;
  /** Without a final slash, as a route has it. */
  readonly path?: string;
  /** As the rule has it. Traefik compares its characters, so `/login` also matches `/login.php`. */
  readonly prefix?: string;
}

/** Bounds the nesting. */
const tokensMax = 200;
/** Of one list, and of the product that `&&` makes of two. */
const matchesMax = 1_000;

/** Undefined for a rule that routes cannot express: only `Host`, `PathPrefix`, `&&`, `||` and brackets are known. `spend` may throw. */
export function matchesOf(rule: string, spend: (matches: number) => void): readonly Match[] | undefined {
  const tokens = rule.match(/\b\w+\((?:\s*(?:`[^`]*`|"[^"]*")(?:\s*,)?)+\s*\)|&&|\|\||\S/g) ?? [];
  let isKnown = tokens.length <= tokensMax;
  const skip = (token: string): boolean => isKnown && tokens[0] === token && tokens.shift() !== undefined;
  const either = (): readonly Match[] => {
    const matches = [...both()];
    while (skip('||')) matches.push(...both());
    return matches;
  };
  const both = (): readonly Match[] => {
    let matches = single();
    while (skip('&&')) {
      const others = single();
      isKnown &&= !['host', 'path'].some((key) =>
        [matches, others].every((some) => some.some((one) => key in one)),
      );
      isKnown &&= matches.length * others.length <= matchesMax;
      if (!isKnown) return [];
      spend(matches.length * others.length);
      matches = matches.flatMap((one) => others.map((other) => Object.assign({}, one, other)));
    }
    return matches;
  };
  const single = (): readonly Match[] => {
    if (skip('(')) {
      const matches = either();
      isKnown &&= skip(')');
      return matches;
    }
    const [, matcher, list = ''] = /^(Host|PathPrefix)\((.*)\)$/s.exec(tokens.shift() ?? '') ?? [];
    isKnown &&= matcher !== undefined && !list.includes('{');
    const values = [...list.matchAll(/[`"]([^`"]*)[`"]/g)].map(([, value = '']) => value);
    isKnown &&= values.length <= matchesMax;
    if (!isKnown) return [];
    spend(values.length);
    return values.map((value) =>
      matcher === 'Host'
        ? { host: value.toLowerCase() }
        : { path: value.replace(/(?<=.)\/$/, ''), prefix: value },
    );
  };
  const matches = either();
  return isKnown && tokens.length === 0 ? matches : undefined;
}
