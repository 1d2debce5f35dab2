/**
 * Reads EDN as Clojure prints it. It records the line of each map and keeps numbers exact.
 *
 * Commas are white space. Comments, `#_` forms and metadata are skipped. The tag of a collection, as in
 * `#jepsen.history.Op{...}`, is ignored. Symbols, characters, ratios and sets are kept as text, because printed errors
 * and stack traces contain them.
 */
import { excerpt, ImportError, type Poll } from "../importers/Source.js"
import { exactNumber } from "./numbers.js"

export type Edn =
  | null
  | number
  | bigint
  | string
  | boolean
  | { readonly keyword: string }
  | { readonly text: string }
  | { readonly members: ReadonlyArray<Edn> }
  | ReadonlyArray<Edn>
  | MapForm

/** A map, and the line of its opening brace. */
export class MapForm {
  constructor(
    readonly line: number,
    private readonly text: string,
    private readonly start: number,
    private readonly end: number,
    readonly forms: ReadonlyArray<Edn>
  ) {}

  /** The text of the map. */
  get source(): string {
    return this.text.slice(this.start, this.end)
  }
}

/**
 * Whether a form is a keyword, such as `:invoke`.
 *
 * @internal
 */
export const isKeyword = (form: Edn | undefined): form is { readonly keyword: string } =>
  typeof form === "object" && form !== null && "keyword" in form

export const isVector = (form: Edn | undefined): form is ReadonlyArray<Edn> => Array.isArray(form)

const CLOSING: { readonly [open: string]: string } = { "{": "}", "[": "]", "(": ")" }
const maxDepth = 200

const isSpace = (code: number): boolean => code <= 32 || code === 44 || code === 0xa0 || code === 0xfeff

/** Returns true for white space and for `"();[]{}`. */
const endsToken = (code: number): boolean =>
  isSpace(code) || code === 34 || code === 40 || code === 41 || code === 59 || code === 91 || code === 93 ||
  code === 123
  || code === 125

export class Reader {
  private at: number
  private depth = 0
  constructor(private readonly text: string, private line = 1, start = 0, private readonly end = text.length) {
    this.at = start
  }

  /** Skips white space and comments, and returns the next character, or "" at the end. */
  peek(): string {
    for (; this.at < this.end; this.at++) {
      const code = this.text.charCodeAt(this.at)
      if (code === 10) this.line++
      else if (code === 59) this.skipLine()
      else if (code === 35 && this.text[this.at + 1] === "_") {
        this.at += 2
        this.form()
        this.at--
      } else if (!isSpace(code)) return this.text[this.at]!
    }
    return ""
  }

  /** Calls `visit` for each map of a file. Maps are bare, or in one vector or list. */
  forEachMap(poll: Poll, visit: (map: MapForm) => void): void {
    let wrapper: { readonly closing: string; readonly line: number } | undefined
    let isStarted = false
    for (let char = this.peek(); char !== ""; char = this.peek()) {
      const { line } = this
      poll()
      if (char === "#") this.tag()
      else if (char === "{") visit(this.map())
      else if (!isStarted && char in CLOSING) {
        wrapper = { closing: CLOSING[char]!, line }
        this.at++
      } else if (char === wrapper?.closing) {
        this.at++
        if (this.peek() !== "") throw this.wrong(this.line, "nothing after the history")
        return
      } else throw this.wrong(line, "a map {:process ... :type ... :f ...}")
      if (char !== "#") isStarted = true
    }
    if (wrapper !== undefined) {
      throw new ImportError(wrapper.line, `a closing "${wrapper.closing}"`, "the end of the text")
    }
  }

  /** Reads one form. Throws at the end of the text. */
  form(): Edn {
    if (++this.depth > maxDepth) throw this.wrong(this.line, `at most ${maxDepth} nested forms`)
    const form = this.read(this.peek())
    this.depth--
    return form
  }

  private read(char: string): Edn {
    switch (char) {
      case "":
        throw new ImportError(this.line, "a value", "the end of the text")
      case "\"":
        return this.string()
      case "#":
        return this.dispatched()
      case "^": // metadata, followed by the form that it describes
        this.at++
        this.form()
        return this.form()
      case "{":
        return this.map()
      case "[":
      case "(":
        return this.collection(char)
      case "}":
      case "]":
      case ")":
        throw this.wrong(this.line, "a value")
      default:
        return atom(this.token())
    }
  }

  private map(): MapForm {
    const { at: start, line } = this
    const forms = this.collection("{")
    const map = new MapForm(line, this.text, start, this.at, forms)
    if (forms.length % 2 !== 0) throw new ImportError(line, "a map of keys and values", excerpt(map.source))
    return map
  }

  private collection(open: "{" | "[" | "("): ReadonlyArray<Edn> {
    const { line } = this
    const closing = CLOSING[open]!
    const forms: Array<Edn> = []
    this.at++
    for (;;) {
      const char = this.peek()
      if (char === closing) break
      if (char === "") throw new ImportError(line, `a closing "${closing}"`, "the end of the text")
      if (char === "}" || char === "]" || char === ")") throw this.wrong(this.line, `"${closing}"`)
      forms.push(this.form())
    }
    this.at++
    return forms
  }

  /** Reads a form that starts with `#`: a set, a regular expression, or a tag and its form. */
  private dispatched(): Edn {
    const start = this.at
    const next = this.text[start + 1]
    if (next === "#" || next === "'") this.token()
    else if (next === "{" || next === "\"") {
      this.at++
      if (next === "{") return { members: this.collection("{") }
      this.string()
    } else {
      this.tag()
      const form = this.form()
      if (isVector(form) || form instanceof MapForm) return form
    }
    return { text: this.text.slice(start, this.at) }
  }

  private tag(): void {
    this.at++
    this.token()
  }

  private string(): string {
    const { at: start, line } = this
    let isPlain = true
    for (this.at++; this.at < this.end; this.at++) {
      const code = this.text.charCodeAt(this.at)
      if (code === 34) break
      if (code === 10) this.line++
      if (code !== 92) continue
      isPlain = false
      this.at++
      if (this.text.charCodeAt(this.at) === 10) this.line++
    }
    if (this.at >= this.end) throw new ImportError(line, "a closing quote", "the end of the text")
    const inside = this.text.slice(start + 1, this.at++)
    return isPlain
      ? inside
      : inside.replace(/\\(u[0-9a-fA-F]{4}|[0-7]{1,3}|[^])/g, (_, escape: string) => unescaped(escape))
  }

  /** Reads at least one character, because `\(` is a character and a lone `'` is a symbol. */
  private token(): string {
    const start = this.at
    this.at += this.text[start] === "\\" ? 2 : 1
    while (this.at < this.end && !endsToken(this.text.charCodeAt(this.at))) this.at++
    return this.text.slice(start, this.at)
  }

  private skipLine(): void {
    const newline = this.text.indexOf("\n", this.at)
    this.at = (newline < 0 || newline > this.end ? this.end : newline) - 1
  }

  /** An error that quotes the rest of the line. */
  private wrong(line: number, expected: string): ImportError {
    return new ImportError(line, expected, excerpt(this.text.slice(this.at, this.at + 100).split("\n")[0]!))
  }
}

const escapes: { readonly [escape: string]: string } = { n: "\n", t: "\t", r: "\r", b: "\b", f: "\f" }

const unescaped = (escape: string): string =>
  escape.length > 1 && escape[0] === "u"
    ? String.fromCharCode(Number.parseInt(escape.slice(1), 16))
    : /^[0-7]/.test(escape)
    ? String.fromCharCode(Number.parseInt(escape, 8))
    : escapes[escape] ?? escape

const atom = (token: string): Edn => {
  if (token[0] === ":") return { keyword: token.slice(1) }
  if (token === "nil") return null
  if (token === "true" || token === "false") return token === "true"
  return ednNumber(token) ?? { text: token }
}

/** Parses a number. `5`, `5.0`, `5N` and `5M` are the same number. */
export const ednNumber = (token: string): number | bigint | undefined =>
  /^[+-]?\d/.test(token) ? exactNumber(/[NM]$/.test(token) ? token.slice(0, -1) : token) : undefined
