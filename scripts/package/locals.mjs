// Shortens the names of local variables in a bundle. esbuild would also rename functions and classes, which stack
// traces and Schemas need, and its option `keepNames` adds a call to each closure.
//
// In a bundle of esbuild, no local variable has the name of a global or top-level one. So a name can be replaced in a
// whole top-level statement, without regard to scopes.
import { parseAst } from "rollup/parseAst"

const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/** The digits avoid keywords. */
const shortName = (number) => letters[number % letters.length] + (Math.floor(number / letters.length) || "")

const isFunction = (node) => /Function|^Class[DE]/.test(node?.type ?? "")

const boundBy = (pattern) =>
  pattern?.type === "Identifier" ? [pattern.name] : !pattern ? [] : (
    pattern.properties ?? pattern.elements ?? [pattern.value ?? pattern.left ?? pattern.argument]
  ).flatMap(boundBy)

const isVariable = (node, field) => node.computed || !["key", "property", "label", "meta"].includes(field)

/** Returns the occurrences of each variable in a statement, and the names that may change. */
const variablesOf = (statement) => {
  const [uses, declared, kept, shorthands] = [new Map(), new Set(), new Set(), new Set()]
  const visit = (node, isLocal) => {
    if (node.type === "Identifier") return (uses.get(node.name) ?? uses.set(node.name, []).get(node.name)).push(node)
    if (node.shorthand) shorthands.add(node.start)
    // a function without a name takes that of its variable
    if (isFunction(node) || isFunction(node.init ?? node.right)) kept.add((node.id ?? node.left)?.name)
    const patterns = node.params ?? [isLocal && node.type === "VariableDeclarator" ? node.id : node.param]
    for (const name of patterns.flatMap(boundBy)) declared.add(name)
    for (const [field, child] of Object.entries(node)) {
      if (typeof child === "object" && child !== null && isVariable(node, field)) {
        visit(child, isLocal || isFunction(node))
      }
    }
  }
  visit(statement, false)
  return { uses, shorthands, locals: [...declared].filter((name) => name.length > 2 && !kept.has(name)) }
}

const editsOf = (statement) => {
  const { locals, shorthands, uses } = variablesOf(statement)
  let count = 0
  return locals.toSorted((a, b) => uses.get(b).length - uses.get(a).length).flatMap((name) => {
    while (uses.has(shortName(count))) count++
    const short = shortName(count++)
    return uses.get(name).map(({ end, start }) => [start, end, shorthands.has(start) ? `${name}:${short}` : short])
  })
}

export const withShortLocals = (code) => {
  let [result, at] = ["", 0]
  for (const [start, end, text] of parseAst(code).body.flatMap(editsOf).toSorted(([a], [b]) => a - b)) {
    result += code.slice(at, start) + text
    at = end
  }
  return result + code.slice(at)
}
