// Removes spaces and comments from the output of esbuild and rollup. A minifier would also remove what users need: the
// lines and names in stack traces, and the annotations for bundlers.
import { parseAst } from "rollup/parseAst"

/** Returns the nodes whose text must stay as it is. */
const literalsOf = (node, found = []) => {
  if (node.type === "Literal" || node.type === "TemplateLiteral") found.push(node)
  else {
    for (const child of Object.values(node)) {
      if (typeof child === "object" && child !== null) literalsOf(child, found)
    }
  }
  return found
}

const annotation = /^\/[*/]!|[@#]__|@license|@preserve|@vite-|(web|turbo)pack[A-Z]/

/** Whether two characters may become one token without a space between them. */
const wouldJoin = (pair) => /^([\w$\\/\P{ASCII}]{2}|\+\+|--|\/\*|<!|->|\d\.)$/u.test(pair)

/** Each line keeps its number. It loses only spaces, or a comment that is alone in it. */
export const compact = (code) => {
  const between = (from, to) =>
    code.slice(from, to).replaceAll(/\/\*[^]*?\*\/|\/\/.*| +/g, (text, offset) => {
      const [start, end] = [from + offset, from + offset + text.length]
      if (text[0] === " ") return wouldJoin(code.charAt(start - 1) + code.charAt(end)) ? " " : ""
      const isAlone = code[end] === "\n" && code.slice(code.lastIndexOf("\n", start) + 1, start).trim() === ""
      return isAlone && !annotation.test(text) ? text.replaceAll(/[^\n]/g, "") : text
    })
  let [result, at] = ["", 0]
  for (const { end, start } of literalsOf(parseAst(code)).toSorted((a, b) => a.start - b.start)) {
    result += between(at, start) + code.slice(start, end)
    at = end
  }
  return result + between(at, code.length)
}

/** Returns where a column of a line is in the compact form of that line. */
export const columnIn = (compacted, line, column) => {
  let moved = 0
  for (let at = 0; at < column; at++) if (line[at] === compacted[moved]) moved++
  return moved
}
