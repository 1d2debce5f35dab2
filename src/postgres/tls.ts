/**
 * What the settings of a connection say about TLS: the parameters of its URL, the option `ssl`, and the variables of
 * libpq. Effect's client reads only some of them, and drops the others without a word.
 *
 * A setting allows a range of protection. The connection gets the most that all allow, and never less than one demands.
 * If none demands or forbids TLS, it is used as libpq does: with any certificate, if the server offers it and admits the
 * login with it.
 *
 * @internal
 */
import { readFileSync } from "node:fs"
import type { ConnectionOptions } from "node:tls"
import { checkServerIdentity } from "node:tls"
import { mistake, reasonOf } from "./sql.js"

type Texts = Readonly<Partial<Record<string, string>>>

export interface Settings {
  readonly parameters: Texts
  readonly option: boolean | ConnectionOptions | undefined
  readonly variables: Texts
}

export interface Tls {
  readonly ssl: false | ConnectionOptions
  /** Whether the connection goes on without `ssl` if the server has no TLS, or its rules refuse the login with it. */
  readonly isOptional: boolean
  readonly isDirect: boolean
  /** Names two settings that contradict each other. */
  readonly warning: string | undefined
}

const [plain, optional, encrypted, signed, named] = [0, 1, 2, 3, 4]

type Range = readonly [least: number, most: number]

const off: Range = [plain, plain]
const on: Range = [encrypted, named]
const unverified: Range = [encrypted, encrypted]
const verified: Range = [named, named]

/** The values of each parameter. Null says nothing about the protection. */
const choices: Readonly<Record<string, Readonly<Record<string, Range | null>>>> = {
  sslmode: {
    disable: off,
    allow: [plain, named],
    prefer: [optional, named],
    require: on,
    "no-verify": unverified,
    "verify-ca": [signed, named],
    "verify-full": verified
  },
  ssl: { true: on, 1: on, require: on, false: off, 0: off, "no-verify": unverified },
  requiressl: { 1: on, 0: null },
  sslaccept: { strict: verified, accept_invalid_certs: unverified },
  channel_binding: { prefer: null, disable: null },
  sslnegotiation: { direct: on, postgres: null },
  uselibpqcompat: { true: null, false: null },
  ssl_min_protocol_version: { "TLSv1.2": null, "TLSv1.3": null },
  ssl_max_protocol_version: { "TLSv1.2": null, "TLSv1.3": null },
  gssencmode: { disable: null, prefer: null },
  sslcertmode: { allow: null },
  sslcompression: { 0: null },
  sslsni: { 1: null }
}

/** The parameters that are options of `tls.connect`. */
const files = { sslrootcert: "ca", sslcert: "cert", sslkey: "key", sslcrl: "crl" }
const fields = {
  ...files,
  sslpassword: "passphrase",
  ssl_min_protocol_version: "minVersion",
  ssl_max_protocol_version: "maxVersion"
}

/** Also matches what is misspelt or unsupported, so that it is refused. */
export const isAboutTls = (parameter: string): boolean =>
  /ssl|tls|channel.?binding|gssenc|require.?(auth|peer)|libpqcompat/i.test(parameter)

const variableOf = (parameter: string): string => `PG${parameter.replaceAll("_", "").toUpperCase()}`

const withVariables = [...Object.keys({ ...choices, ...fields }), "sslcrldir", "require_auth", "requirepeer"]
  .filter((name) => !["ssl", "sslaccept", "sslpassword", "uselibpqcompat"].includes(name))

/** Reads the files. Throws if a setting cannot be honoured. */
export const tlsOf = (settings: Settings): Tls => {
  const { isOptional, least, level, options, values, warning } = meaningOf(settings)
  const own = options.checkServerIdentity
  const checksName = level === named && (own === undefined || least === named)
  return {
    ssl: level > plain && {
      ...options,
      // without the field, NODE_TLS_REJECT_UNAUTHORIZED decides
      ...(least >= signed || level < signed) && { rejectUnauthorized: level >= signed },
      checkServerIdentity: (host, certificate) =>
        (checksName ? checkServerIdentity(options.servername || host, certificate) : undefined) ??
          own?.(host, certificate)
    },
    isOptional,
    isDirect: values["sslnegotiation"] === "direct",
    warning
  }
}

/** Returns a setting that Effect's client does not honour. It reads the option, and without that only `sslmode`. */
export const ignoredByClient = (settings: Settings): string | undefined => {
  const { option } = settings
  const sslmode = option === undefined ? settings.parameters["sslmode"] : undefined
  const wanted = meaningOf(settings)
  const actual = meaningOf({ parameters: sslmode === undefined ? {} : { sslmode }, option, variables: {} })
  const mayFallBack = sslmode === "allow" || sslmode === "prefer"
  const isTrusting = settings.variables["NODE_TLS_REJECT_UNAUTHORIZED"] === "0" && !actual.options.rejectUnauthorized
  const most = Math.min(actual.most, isTrusting ? encrypted : actual.options.checkServerIdentity ? signed : named)
  if ((mayFallBack ? Math.min(most, optional) : most) < wanted.least) return wanted.strictest
  const [field] =
    Object.entries(wanted.options).find(([key, value]) =>
      key !== "rejectUnauthorized" && String(value) !== String(Reflect.get(actual.options, key))
    ) ?? []
  if (field === undefined) return undefined
  const [parameter] = Object.entries(fields).find(([name, key]) => key === field && wanted.values[name]) ?? []
  return parameter === undefined ? `the option ssl.${field}` : wanted.nameOf(parameter)
}

const meaningOf = (settings: Settings) => {
  const { option, parameters } = settings
  const entries = typeof option === "object" ? Object.entries(option) : []
  const given: ConnectionOptions = Object.fromEntries(entries.filter(([, value]) => value !== undefined))
  const values = { ...defaultsOf(settings, given), ...parameters }
  const nameOf = (name: string): string =>
    `${name in parameters ? name : variableOf(name)}${name in choices ? `=${values[name]}` : ""}`

  const hasAuthority = values["sslrootcert"] !== "system" && Boolean(values["sslrootcert"] || given.ca)
  const ranges = new Map<string, Range>()
  for (const name of Object.keys(values)) {
    const range = rangeOf(name, values, hasAuthority, nameOf(name))
    if (range !== null) ranges.set(nameOf(name), range)
  }
  if (option !== undefined) ranges.set("the option ssl", option ? rangeOfOption(given) : off)
  const isOff = ranges.size > 0 && [...ranges.values()].every((range) => range === off)
  for (const name of Object.keys(files)) {
    if (!values[name] || (isOff && (values["sslmode"] === "disable" || !(name in parameters)))) continue
    const verifies = name === "sslrootcert" || name === "sslcrl"
    ranges.set(nameOf(name), values[name] === "system" ? verified : verifies ? [signed, named] : on)
  }

  const [strictest, [least]] = [...ranges].toSorted(([, a], [, b]) => b[0] - a[0])[0] ?? ["", off]
  const [laxest, [, most]] = [...ranges].toSorted(([, a], [, b]) => a[1] - b[1])[0] ?? ["", off]
  const limits = [...ranges.values()].map(([, limit]) => limit).filter((limit) => limit >= least)
  const isOptional = ranges.size === 0 || (least <= optional && most > plain)
  const level = isOptional ? encrypted : least > most ? Math.min(...limits) : most
  const warning = least > most ? `${laxest} contradicts ${strictest}, which is stricter and applies` : undefined
  const options = level > plain ? optionsOf(values, given, nameOf) : {}
  return { isOptional, least, most, level, strictest, warning, options, values, nameOf }
}

/** As in libpq, a variable stands in for a setting that the program does not give. */
const defaultsOf = ({ option, parameters, variables }: Settings, given: ConnectionOptions): Texts => {
  const hasMode = option !== undefined || "ssl" in parameters || "sslmode" in parameters
  const isGiven = (name: string): boolean =>
    name === "sslmode" || name === "requiressl"
      ? hasMode || (variables["PGSSLMODE"] === "disable" && Object.keys(files).some((file) => parameters[file]))
      : Reflect.get(fields, name) in given
  return Object.fromEntries(
    withVariables.filter((name) => variables[variableOf(name)] && !isGiven(name))
      .map((name) => [name, variables[variableOf(name)]])
  )
}

const rangeOf = (name: string, values: Texts, hasAuthority: boolean, setting: string): Range | null => {
  const [known, value = ""] = [choices[name], values[name]]
  if (known === undefined) {
    if (name in fields) return null
    throw mistake(`the setting ${setting} is not supported; check its spelling, or remove it`)
  }
  if (name === "channel_binding" && value === "require") {
    throw mistake(
      `${setting} is not supported, because Effect's driver cannot bind a login to TLS; ` +
        "remove it, and use sslmode=verify-full, which also proves which server it is"
    )
  }
  if (!Object.hasOwn(known, value)) throw mistake(`${setting} is not supported; use ${Object.keys(known).join(", ")}`)
  // anybody gets a certificate from a public authority, so only a private one can replace the check of the name
  if (value === "verify-ca" && hasAuthority) return [signed, signed]
  if (name === "sslmode" && value === "require" && values["uselibpqcompat"] === "true") {
    return hasAuthority ? [signed, signed] : unverified
  }
  return known[value] ?? null
}

const rangeOfOption = ({ ca, checkServerIdentity: check, rejectUnauthorized }: ConnectionOptions): Range =>
  rejectUnauthorized === false ? unverified : rejectUnauthorized || ca || check ? [signed, named] : on

const optionsOf = (values: Texts, given: ConnectionOptions, nameOf: (name: string) => string): ConnectionOptions => {
  const options: Record<string, unknown> = { ...given }
  for (const [name, field] of Object.entries(fields)) {
    const text = values[name]
    if (!text) continue
    const value = field === "ca" && text === "system" ? undefined : name in files ? read(text, nameOf(name)) : text
    if (field in given && String(options[field]).trim() !== value?.trim()) {
      throw mistake(`${nameOf(name)} and the option ssl.${field} differ; remove one of them`)
    }
    if (value !== undefined) options[field] = value
  }
  // Node.js would trust its own authorities instead
  if (given.ca === "" && given.rejectUnauthorized !== false) throw mistake("the option ssl.ca has no certificate")
  return options
}

const read = (path: string, setting: string): string => {
  try {
    const text = readFileSync(path, "utf8")
    if (!text.includes("-----BEGIN")) throw new Error(`${path} is not a PEM file`)
    return text
  } catch (error) {
    throw mistake(`${setting} cannot be read: ${reasonOf(error)}`)
  }
}
