/** The layout of the help: paragraphs and lists of at most 80 columns. It imports no Effect. */

export const columns = 80

/** A name, and what it stands for. */
export type Item = readonly [name: string, text: string]

const wrapped = (text: string, width: number): ReadonlyArray<string> => {
  const lines: Array<string> = []
  let line = ""
  for (const word of text.split(/\s+/)) {
    if (line !== "" && line.length + 1 + word.length > width) {
      lines.push(line)
      line = word
    } else line = line === "" ? word : `${line} ${word}`
  }
  return [...lines, line]
}

export const paragraph = (text: string): string => wrapped(text, columns).join("\n")

/** Returns a list in two columns. A long name has a line of its own. */
export const list = (heading: string, items: ReadonlyArray<Item>): string => {
  if (items.length === 0) return ""
  const left = Math.min(24, Math.max(...items.map(([name]) => name.length)) + 2)
  const indent = " ".repeat(2 + left)
  const lines = items.flatMap(([name, text]) => {
    const [first, ...rest] = wrapped(text, columns - indent.length)
    const head = name.length + 2 <= left ? [`  ${name.padEnd(left)}${first}`] : [`  ${name}`, `${indent}${first}`]
    return [...head, ...rest.map((line) => indent + line)]
  })
  return `${heading}\n${lines.map((line) => line.trimEnd()).join("\n")}\n`
}

/** The options of every command. */
export const everywhere = {
  help: ["-h, --help", "show this help"],
  version: ["--version", "show the version"],
  logLevel: ["--log-level LEVEL", "all, trace, debug, info, warning, error, fatal or none"]
} as const satisfies Record<string, Item>
