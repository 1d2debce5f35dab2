/** The source code of a function, as a name that changes when the function may. */

const tokens = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`(?:\\.|[^`\\])*`|\.?[\w$]+|\S/g

/** Returns the source without spaces, the kind of quotes and the name of the parameter. Its hash is stored, so it must not change. */
export const sourceOf = (f: unknown): string => {
  const [, parameter, body = String(f)] = /^\(?\s*([\w$]+)\s*\)?\s*=>(.*)$/s.exec(String(f)) ?? []
  return Array.from(
    body.match(tokens) ?? [],
    (token) => token === parameter ? "#" : token.replace(/^'(.*)'$/, "\"$1\"")
  )
    .join(" ")
}

type Tokens = ReadonlyArray<string>

const comment = String.raw`\/\/.*|\/\*[^]*?\*\/`
const number = String.raw`(?:\d[\d_]*(?:\.[\d_]*)?|\.\d[\d_]*)(?:e[+-]?\d+)?(?![\w$])`
const finerTokens = new RegExp(`${comment}|${number}|\\.\\.\\.|${tokens.source}`, "g")

const isName = (token: string | undefined): boolean => /^[A-Za-z_$][\w$]*$/.test(token ?? "")

/** Splits code, and spells each literal in one way. A template becomes its texts and the code between them. */
const tokensOf = (code: string): Tokens =>
  (code.match(finerTokens) ?? []).flatMap((token) => {
    if (/^\/[/*]/.test(token)) return []
    if (/^\.?\d[\d_.]*(e[+-]?\d+)?$/.test(token)) return String(Number(token.replaceAll("_", "")))
    if (!/^['`]./s.test(token)) return token
    const pieces = token.startsWith("'") ? [token.slice(1, -1)] : token.slice(1, -1).split(/\$\{([^{}]*)\}/)
    if (pieces.length === 1) return token.includes("${") && token.startsWith("`") ? token : `"${pieces[0]}"`
    return pieces.flatMap((piece, i) => i % 2 === 0 ? `\`${piece}\`` : ["${", ...tokensOf(piece), "}"])
  })

const depthAfter = (depth: number, token: string): number =>
  depth + (["(", "[", "{", "${"].includes(token) ? 1 : [")", "]", "}"].includes(token) ? -1 : 0)

/** Returns what is between a bracket at the start and its partner at the end, or undefined if they are not partners. */
const inside = (all: Tokens, bracket: string): Tokens | undefined => {
  let depth = 0
  const end = all.findIndex((token) => (depth = depthAfter(depth, token)) === 0)
  return all[0] === bracket && end === all.length - 1 ? all.slice(1, -1) : undefined
}

/** Returns the parameters and the body of an arrow function, a function or a method. */
const split = (all: Tokens): readonly [parameters: Tokens, body: Tokens] => {
  if (isName(all[0]) && all[1] === "=") return [all.slice(0, 1), all.slice(3)]
  const open = all.indexOf("(")
  let depth = 0
  const close = all.findIndex((token, i) => i >= open && (depth = depthAfter(depth, token)) === 0)
  return [all.slice(open + 1, close), all.slice(close + (all[close + 1] === "=" ? 3 : 1))]
}

/** Returns what each variable of the parameters stands for, or undefined if they have defaults, rests or nested patterns. */
const variablesOf = (parameters: Tokens): ReadonlyMap<string, Tokens> | undefined => {
  const variables = new Map<string, Tokens>()
  for (const [i, parameter] of (parameters.join("").match(/\{[^{}]*\}|[^,]+/g) ?? []).entries()) {
    const own = "#".repeat(i + 1)
    if (isName(parameter)) variables.set(parameter, [own])
    else if (!/^\{([\w$]+(:[\w$]+)?,?)*\}$/.test(parameter)) return undefined
    else {
      for (const [, field, name] of parameter.matchAll(/([\w$]+)(?::([\w$]+))?/g)) {
        variables.set(name ?? field!, [own, `.${field}`])
      }
    }
  }
  return variables
}

const hasRegExp = (code: string, all: Tokens): boolean =>
  all.some((token, i) => token === "/" && !/[\w$)\]"]$/.test(all[i - 1] ?? "")) || code.includes("\\/")

const spellings = [
  [/(?<=^| )void 0(?= |$)/g, "undefined"],
  [/(?<=^| )! 0(?= |$)/g, "true"],
  [/(?<=^| )! 1(?= |$)/g, "false"],
  [/ ,(?= [)\]}](?: |$))/g, ""]
] as const

/**
 * Returns the source in a form that minifiers and compilers usually leave as it is: it has neither the names of the parameters
 * nor comments, and one spelling of each literal. For a plain arrow function it equals `sourceOf`.
 *
 * Two functions with the same form do the same. So it keeps the names of outer variables, which a bundler may change: only
 * their names tell them apart. Code that it does not understand, such as a regular expression, keeps its `sourceOf`.
 */
export const portableSourceOf = (f: unknown): string => {
  const code = String(f)
  const all = tokensOf(code)
  const [parameters, block] = split(all)
  const variables = variablesOf(parameters)
  if (typeof f !== "function" || variables === undefined || hasRegExp(code, all)) return sourceOf(f)
  const statements = inside(block, "{")?.filter((token, i, { length }) => token !== ";" || i < length - 1)
  let body = statements?.[0] === "return" && !statements.includes(";") ? statements.slice(1) : block
  for (let inner = inside(body, "("); inner !== undefined; inner = inside(body, "(")) body = inner
  const brackets: Array<string> = []
  const renamed = body.flatMap((token, i) => {
    const change = depthAfter(0, token)
    if (change > 0) brackets.push(token)
    if (change < 0) brackets.pop()
    const value = variables.get(token)
    // in an object, the name of a variable can also be that of a field
    const isField = brackets.at(-1) === "{" && ["{", ","].includes(body[i - 1]!)
    if (value === undefined || (isField && body[i + 1] === ":")) return token
    return isField && [",", "}"].includes(body[i + 1]!) ? [token, ":", ...value] : value
  })
  // a space inside a literal must not look like one between two tokens
  const text = renamed.map((token) => token.replaceAll(" ", "\0")).join(" ")
  return spellings.reduce((done, [pattern, to]) => done.replace(pattern, to), text).replaceAll("\0", " ")
}

/** The words that mean the same in each release of an application. */
const fixedWords = new Set(
  ("undefined null true false NaN Infinity return if else typeof void in new " +
    "Array BigInt Boolean Date JSON Math Number Object Option String").split(" ")
)

/** Returns the parameters of the arrow function whose arrow is at a position, if they are plain names. */
const parametersBefore = (all: Tokens, at: number): Tokens => {
  if (all[at] !== "=" || all[at + 1] !== ">") return []
  const list = all[at - 1] === ")" ? all.slice(all.lastIndexOf("(", at) + 1, at - 1) : all.slice(at - 1, at)
  return [...variablesOf(list)?.keys() ?? []]
}

/** Whether a function certainly uses no other function or variable of the application, so that its source shows each edit. */
export const isSelfContained = (f: unknown): boolean => {
  const code = String(f)
  const all = tokensOf(code)
  const [parameters, body] = split(all)
  const variables = variablesOf(parameters)
  if (variables === undefined || hasRegExp(code, all)) return false
  const own = new Set([...variables.keys(), ...body.flatMap((_, i) => parametersBefore(body, i))])
  // a template that was not split may have any code in it, and a name may have characters that are not ASCII
  const isOuter = (token: string) =>
    isName(token) ? !own.has(token) && !fixedWords.has(token) : /^`.*\$\{|^\p{L}/su.test(token)
  return !body.some(isOuter)
}
