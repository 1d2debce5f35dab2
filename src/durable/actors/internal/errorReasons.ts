/**
 * Finds the reason in the text of an error. Libraries for databases put it last: Drizzle behind the statement and its parameters,
 * Prisma behind a code frame or the arguments of the call, and Effect's `SqlError` into a nested cause. This works on the text,
 * because that is all that a dead letter keeps.
 */

/** Stands between an error and its cause. */
export const causedBy = ", caused by: "

/** The most lines of one error that are kept. */
const maxLines = 3

// oxlint-disable-next-line no-control-regex -- Prisma colours its messages
const colour = /\u001b\[[\d;]*m/g

/** A line that only announces the next sentence. */
const announcement = /(:|\binvocation in)$/

/** A sentence begins at the margin with a word. That leaves out paths, code frames, stacks and printed arguments. */
const isSentence = (line: string): boolean =>
  /^(\p{L}\S*| {1,2}\p{L}[^\s:]*) /u.test(line) && !/^\s+at |:\d+:\d+\)?$/.test(line)

const headlineOf = (text: string): string => {
  const lines = text.split("\n").filter((line) => /\p{L}/u.test(line)).map((line) => line.trimEnd())
  const sentences = [...lines.slice(0, 1), ...lines.slice(1).filter(isSentence)].slice(0, maxLines)
  const end = sentences.findIndex((line) => !announcement.test(line))
  return sentences.slice(0, end < 0 ? maxLines : end + 1).map((line) => line.trim()).join(" ")
}

/** The beginning of a statement names its kind and its table. The rest would crowd the causes out. */
const withShortStatement = (line: string): string => line.replace(/(Failed query: .{60}).+/, "$1...")

/** Returns one line for the error and for each of its causes. The frames of a stack and the parameters of a statement are left out. */
export const reasonsIn = (text: string): ReadonlyArray<string> => [
  ...new Set(text.replace(colour, "").split(causedBy).map(headlineOf).map(withShortStatement))
]

/** Joins reasons within a length. Long outer ones are cut to two fifths of it, so that the innermost one has room. */
export const joinReasons = (reasons: ReadonlyArray<string>, length: number): string => {
  const whole = reasons.join(causedBy)
  const outer = reasons.slice(0, -1).join(causedBy)
  const isOuterLong = outer.length > 0.4 * length && (whole.length > length || outer.length > 0.5 * length)
  return (isOuterLong ? outer.slice(0, 0.4 * length) + causedBy + reasons.at(-1) : whole).slice(0, length)
}

/** Cuts a message to a length. One with several lines keeps its end, where the reason may be. */
export const shortened = (message: string, length: number): string =>
  message.length <= length || !message.includes("\n")
    ? message.slice(0, length)
    : `${message.slice(0, 0.7 * length - 3)}...${message.slice(-0.3 * length)}`
