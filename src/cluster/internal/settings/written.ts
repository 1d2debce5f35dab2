/** The settings of a node as they were written in variables or flags, and what they mean. */
import process from "node:process"
import { hasOuterQuote, plainName, spellingIn, unwrapped, visible } from "../../../core/internal/settingText.js"
import { isBlank } from "../../input/peers.js"
import { isReference, type Kind, readSetting, type Unreadable } from "../../input/settings.js"
import { defaults, type Name, names as allNames, variableOf, type Variables } from "./settings.js"

const kinds: { readonly [name in Name]-?: Kind } = {
  id: "text",
  data: "folder",
  create: "word",
  peers: "list",
  join: "word",
  algorithm: "word",
  pbftKeyFile: "file",
  pbftPublicKeys: "file",
  postgresUrl: "url",
  postgresSchema: "text",
  postgresConnections: "text",
  network: "word",
  secret: "secret",
  insecurePlainMessages: "word",
  listen: "text",
  advertise: "text",
  cluster: "text",
  partitions: "text",
  lostAfter: "word",
  handoverTimeout: "word",
  release: "text",
  memberCertFile: "file",
  memberKeyFile: "file",
  memberCaFile: "file",
  http: "text",
  tokensFile: "file",
  tokens: "tokens",
  tlsCertFile: "file",
  tlsKeyFile: "file",
  tlsClientCaFile: "file",
  insecurePlainHttp: "word"
}

export interface Written {
  readonly name: Name
  /** The variable or the flag, for messages. */
  readonly origin: string
  readonly text: string
  /** True if something stands before the name of the variable, such as a byte order mark. */
  readonly hasOddName?: boolean
}

/** Returns those of the settings that the variables have. */
export const writtenIn = (variables: Variables, names: ReadonlyArray<Name>): ReadonlyArray<Written> =>
  names.flatMap((name) => {
    const origin = variableOf(name)
    const spelling = spellingIn(variables, origin)
    return spelling === undefined
      ? []
      : [{ name, origin, text: variables[spelling]!, hasOddName: !/^SYNOD_/i.test(spelling) }]
  })

/** Returns those of the settings that the flags of a command have. */
export const writtenAs = (flags: { readonly [name in Name]?: string | undefined }): ReadonlyArray<Written> =>
  Object.entries(flags).flatMap(([name, text]) =>
    text === undefined ? [] : [{ name: name as Name, origin: `--${name.replace(/[A-Z]/g, "-$&").toLowerCase()}`, text }]
  )

/** Returns the variables that `writtenIn` does not read: unknown ones, and those with a second spelling. */
export const unreadIn = (variables: Variables, names: ReadonlyArray<Name>): Variables => {
  const known = names.map(variableOf)
  // the real environment overrides a file of variables, also if a byte order mark hides that both have one name
  const isRead = (spelling: string) =>
    known.includes(plainName(spelling)) &&
    (spellingIn(variables, plainName(spelling)) === spelling || !/^SYNOD_/i.test(spelling))
  const unread = Object.keys(variables).filter((spelling) => variables[spelling] !== undefined && !isRead(spelling))
  // a line such as `NAME: value` has its value in the name
  const named = (spelling: string) => spelling.replace(/(SYNOD_\w*[:\s]).+/is, "$1...").replace(/^.*\W.*$/s, visible)
  return Object.fromEntries(unread.map((spelling) => [named(spelling), ""]))
}

type Texts = { readonly [name in Name]?: string }

export interface Reading {
  /** The clean forms. */
  readonly texts: Texts
  readonly origins: Texts
  /** What the settings that choose a store would mean without cleaning. An existing store may have such a name. */
  readonly literals: Texts
  readonly problems: ReadonlyArray<string>
  readonly warnings: ReadonlyArray<string>
}

const choosesStore = (name: Name): name is keyof typeof defaults => name in defaults

const oddSecret = "has quotes, blanks or a line end around it, or is the name of a variable. The node uses it as it " +
  "is, so all members must have exactly the same text. To correct it, stop all of them first"

const swallowed = "has another variable within its value: put each variable on a line of its own, and save the file " +
  "with LF or CRLF line ends"

/** A second `=`, a URL, or a further variable. A part of a path such as `shard=1` is usual. */
const noName = /^=|^[a-zA-Z][\w+.-]+:\/|\s\w+=|[^/\\A-Z_][A-Z][A-Z\d_]+=/

const hasEscape = (name: string): boolean => process.platform !== "win32" && name.includes("\\")

/** The two refusals here quote no value, because it may include the next line of its file, with a secret. */
const meaningOf = ({ name, text }: Written): string | Unreadable => {
  if (isBlank(text)) return text // the plan refuses an empty setting
  const value = unwrapped(text.replaceAll("\r", "\n"))
  if (allNames.some((other) => value.includes(`${variableOf(other)}=`))) return { cause: swallowed }

  const meant = readSetting(kinds[name], text)
  const isPlace = name === "data" || name === "postgresSchema"
  return isPlace && typeof meant === "string" && (noName.test(meant) || hasEscape(meant))
    ? { cause: "is a URL, or has a stray =, a backslash or another variable in it: write a plain path or name" }
    : meant
}

export const read = (settings: ReadonlyArray<Written>): Reading => {
  const texts: { [name in Name]?: string } = {}
  const origins: typeof texts = {}
  const literals: typeof texts = {}
  const problems: Array<string> = []
  const warnings: Array<string> = []
  for (const setting of settings) {
    const { hasOddName = false, name, origin, text } = setting
    const meant = meaningOf(setting)
    origins[name] = origin
    if (typeof meant !== "string") {
      problems.push(`${origin} ${meant.cause}${remedyFor(setting)}`)
      continue
    }

    texts[name] = meant
    if (choosesStore(name)) literals[name] = hasOddName ? defaults[name] : text
    if (name === "secret" && (isWrapped(text) || isReference(text))) warnings.push(`${origin} ${oddSecret}`)
  }
  return { texts, origins, literals, problems, warnings }
}

/** Whoever corrects the setting must not leave a store behind. */
const remedyFor = ({ name, origin }: Written): string => {
  const start = ". If your store already has that name,"
  if (choosesStore(name) && origin === variableOf(name)) return `${start} ${byOption(name)}`
  return name === "data" ? `${start} rename its folder` : ""
}

const isWrapped = (secret: string): boolean =>
  secret !== secret.trim() || (hasOuterQuote(secret) && !secret.startsWith(unwrapped(secret)))

/** The remedy for a store with a name that no variable can give. */
export const byOption = (name: Name): string => `give it as the option ${name} in the code, which is taken literally`

/** Returns texts under the names of their variables. */
export const asVariables = (texts: Texts): Variables =>
  Object.fromEntries(Object.entries(texts).map(([name, text]) => [variableOf(name as Name), text]))
