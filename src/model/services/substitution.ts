// `container.substitute`: puts the values of variables into the command, the files and the checks of a container. Each text is
// substituted once, because a value may contain `${NAME}` itself.

/** What the values may add to one text. A short text could repeat a long value thousands of times. */
const addedCharsMax = 1_024 * 1_024;

/** Replaces `${NAME}` for those `names` that have a value. Throws if the text grows too much. */
export function substituted(
  text: string,
  names: readonly string[] | undefined,
  variables: Readonly<Record<string, string>>,
): string {
  if (names === undefined) return text;
  let added = 0;
  return text.replaceAll(/\$\{(\w+)\}/g, (whole, name: string) => {
    const value = names.includes(name) && Object.hasOwn(variables, name) ? variables[name] : undefined;
    added += value?.length ?? 0;
    if (added > addedCharsMax)
      throw new Error(
        `container.substitute adds more than ${addedCharsMax} characters to a file or argument`,
      );
    return value ?? whole;
  });
}

interface EngineCommand {
  readonly Entrypoint?: readonly string[] | undefined;
  readonly Cmd?: readonly string[] | undefined;
}

/** The request that creates a container, with its command {@link substituted}. */
export function withSubstitutedCommand<Body extends EngineCommand>(
  body: Body,
  names: readonly string[] | undefined,
  variables: Readonly<Record<string, string>>,
): Body {
  const filled = (word: string): string => substituted(word, names, variables);
  return { ...body, Entrypoint: body.Entrypoint?.map(filled), Cmd: body.Cmd?.map(filled) };
}
