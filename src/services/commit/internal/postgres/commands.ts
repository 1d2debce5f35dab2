/**
 * Finds the statements in a text of SQL, and their first words.
 *
 * Source: the PostgreSQL manual, "Lexical Structure".
 *
 * @internal
 */

export interface Command {
  /** The first tokens of the statement in upper case, with a space after each. */
  readonly words: string
  /** The position in the text after its first token. */
  readonly afterVerb: number
}

const mostWords = 4

/** The start of a comment, a string with escapes, a string, a quoted name, a dollar quote, a word, or one character. */
const token =
  /--[^\n\r]*|\/\*|[eE]'(?:[^'\\]+|\\[^]|'')*'?|'[^']*'?|"[^"]*"?|\$(?:[A-Za-z_\x80-\uffff][\w\x80-\uffff]*)?\$|[\w\x80-\uffff][\w$\x80-\uffff]*|[^ \t\n\r\f\v]/g

/** With `standard_conforming_strings` off, every string has escapes. */
const tokenWithEscapes = new RegExp(token.source.replace("[eE]'", "[eE]?'"), "g")

/** `isConforming` is the setting `standard_conforming_strings`. */
export const commandsOf = (text: string, isConforming = true): ReadonlyArray<Command> => {
  const commands: Array<{ words: string; afterVerb: number }> = []
  let count = 0
  let previous = ""
  /** The statements between BEGIN ATOMIC and END are the body of a function. */
  let isInBody = false
  for (const [word, end] of tokensOf(text, isConforming ? token : tokenWithEscapes)) {
    if (word === "ATOMIC" && previous === "BEGIN") isInBody = commands.at(-1)!.words.startsWith("CREATE ")
    else if (word === "END" && (previous === ";" || previous === "ATOMIC")) isInBody = false
    previous = word
    if (word === ";" && !isInBody) count = 0
    else if (count++ === 0) commands.push({ words: `${word} `, afterVerb: end })
    else if (count <= mostWords) commands.at(-1)!.words += `${word} `
  }
  return commands
}

/** A literal or a quoted name is only its quote. */
function* tokensOf(text: string, token: RegExp): Generator<readonly [word: string, end: number]> {
  for (let at = 0;;) {
    token.lastIndex = at
    const [found] = token.exec(text) ?? []
    if (found === undefined) return
    at = token.lastIndex
    if (found === "/*") at = afterComment(text, at)
    else if (found.length > 1 && found.startsWith("$")) {
      const end = text.indexOf(found, at)
      yield ["'", at = end < 0 ? text.length : end + found.length]
    } else if (!found.startsWith("--")) yield [/^[eE]?(['"])/.exec(found)?.[1] ?? found.toUpperCase(), at]
  }
}

/** Comments nest. */
const afterComment = (text: string, from: number): number => {
  const bracket = /\/\*|\*\//g
  bracket.lastIndex = from
  for (let depth = 1; depth > 0;) {
    const found = bracket.exec(text)
    if (found === null) return text.length
    depth += found[0] === "/*" ? 1 : -1
  }
  return bracket.lastIndex
}
