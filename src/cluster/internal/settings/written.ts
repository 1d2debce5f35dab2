/**
 * The settings of a node as they were written in variables or flags, and what they mean.
 *
 * Releases up to 0.4.0 took each text literally. So an odd text in a setting that chooses the store may be the real
 * name of a store, and only a look at the disk or the database can tell. Such a setting is a `Doubt`.
 */
import { isWrapped, plainName, spellingIn, unwrapped, visible } from "../../../core/internal/settingText.js"
import { isBlank } from "../../../input/peers.js"
import { isReference, type Kind, readSetting } from "../../../input/settings.js"
import { defaults, type Name, names as allNames, variableOf, type Variables } from "./settings.js"
import { slipInName } from "./slips.js"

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
  tlsClientCaFile: "file"
}

export interface Written {
  readonly name: Name
  /** The variable or the flag, for messages. */
  readonly origin: string
  readonly text: string
  /** True if earlier releases overlooked the variable, because something stands before its name. */
  readonly wasOverlooked?: boolean
}

/** Returns those of the settings that the variables have. */
export const writtenIn = (variables: Variables, names: ReadonlyArray<Name>): ReadonlyArray<Written> =>
  names.flatMap((name) => {
    const origin = variableOf(name)
    const spelling = spellingIn(variables, origin)
    return spelling === undefined
      ? []
      : [{ name, origin, text: variables[spelling]!, wasOverlooked: !/^SYNOD_/i.test(spelling) }]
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
  // the lines before a name may have a secret that was commented out
  // and a line such as `NAME: value` has its value in the name
  const named = (spelling: string) =>
    spelling.split("\n").at(-1)!.replace(/(SYNOD_\w*[:\s]).+/is, "$1...").replace(/^.*\W.*$/s, visible)
  return Object.fromEntries(unread.map((spelling) => [named(spelling), ""]))
}

export interface Doubt {
  /** Says what is odd, as the beginning of a sentence. */
  readonly oddity: string
  /** The value that earlier releases used. */
  readonly earlier: string
  /** The refusal for a text without a clean form. It applies unless a store has the earlier value. */
  readonly problem: string | undefined
}

type Texts = { readonly [name in Name]?: string }

export interface Reading {
  /** The clean forms. A doubtful setting without one has its earlier value. */
  readonly texts: Texts
  readonly origins: Texts
  readonly doubts: { readonly [name in keyof typeof defaults]?: Doubt }
  readonly problems: ReadonlyArray<string>
  /** What forbids only a new store: see `slips.ts`. */
  readonly slips: ReadonlyArray<string>
  readonly warnings: ReadonlyArray<string>
}

const choosesStore = (name: Name): name is keyof typeof defaults => name in defaults

const oddSecret = "has quotes, blanks or a line end around it, or is the name of a variable. The node uses it as it " +
  "is, so all members must have exactly the same text. To correct it, stop all of them first"

/** Returns the refusal of a value that has swallowed the next line of its file. That line may have a secret. */
const swallowedIn = ({ origin, text }: Written): string | undefined => {
  const value = unwrapped(text.replaceAll("\r", "\n"))
  const other = allNames.map(variableOf).find((variable) => value.includes(`${variable}=`))
  return other && `${origin} has ${other}= within its value: put each variable on a line of its own, and save the ` +
      "file with LF or CRLF line ends. If this node has run with that value before, it has used the whole text, so " +
      "see in its log which store it has used. Rename that store, or give its name as an option in the code"
}

export const read = (settings: ReadonlyArray<Written>): Reading => {
  const [texts, origins]: [{ [name in Name]?: string }, { [name in Name]?: string }] = [{}, {}]
  const doubts: { -readonly [name in keyof typeof defaults]?: Doubt } = {}
  const [problems, warnings]: [Array<string>, Array<string>] = [[], []]
  for (const setting of settings) {
    const { name, origin, text, wasOverlooked = false } = setting
    const swallowed = swallowedIn(setting)
    if (swallowed !== undefined) {
      problems.push(swallowed)
      continue
    }
    const meant = isBlank(text) ? text : readSetting(kinds[name], text) // the plan refuses an empty setting
    const problem = typeof meant === "string" ? undefined : `${origin} ${meant.cause}`
    origins[name] = origin
    if (typeof meant === "string") texts[name] = meant
    if (name === "secret" && (isWrapped(text) || isReference(text))) warnings.push(`${origin} ${oddSecret}`)
    if (!choosesStore(name)) {
      if (problem !== undefined) problems.push(problem)
      continue
    }
    const earlier = wasOverlooked ? defaults[name] : text
    if (meant === earlier) continue
    const oddity = wasOverlooked
      ? `${origin} has a byte order mark or other text before its name, so earlier releases ignored it`
      : `${origin} is ${visible(text)}, which earlier releases took literally`
    doubts[name] = { oddity, earlier, problem }
    texts[name] ??= earlier
  }
  const slips = (["data", "postgresSchema"] as const).flatMap((name) => {
    const slip = doubts[name]?.problem === undefined ? slipInName(texts[name] ?? "") : undefined
    return slip === undefined ? [] : `${origins[name]} ${slip}`
  })
  return { texts, origins, doubts, problems, slips, warnings }
}

/** Returns all problems of a reading for a store that is new in any case, as that of a restore. */
export const problemsOfNewStore = ({ doubts, problems, slips }: Reading): ReadonlyArray<string> => [
  ...problems,
  ...slips,
  ...Object.values(doubts).flatMap(({ problem }) => problem ?? [])
]

/** Returns texts under the names of their variables. */
export const asVariables = (texts: Texts): Variables =>
  Object.fromEntries(Object.entries(texts).map(([name, text]) => [variableOf(name as Name), text]))
