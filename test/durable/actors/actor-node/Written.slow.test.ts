/** Each form of a setting gives the same node as its clean form, or a refusal that names the cause. */
import { homedir } from "node:os"
import { names, variableOf } from "synod/cluster/internal/settings/settings"
import { acceptedTokens } from "synod/node/internal/identity/policy"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import { type Environment, nodes, planWith } from "./written.js"

const settings = names.map(variableOf)

const nodeWith = (setting: string): Environment => nodes.find((node) => setting in node)!

/** Returns what a node makes of one setting in another form, and what it makes of the clean form. */
const vary = async (setting: string, value: (clean: string) => string, name = setting) => {
  const { [setting]: clean, ...others } = nodeWith(setting)
  const { result: expected } = await planWith(nodeWith(setting))
  expect(expected).toBeTypeOf("object")
  return { ...await planWith({ ...others, [name]: value(clean!) }), expected }
}

const wrappings: Record<string, (text: string) => string> = {
  "double quotes": (text) => `"${text}"`,
  "single quotes": (text) => `'${text}'`,
  "typographic quotes": (text) => `“${text}”`,
  "two kinds of quotes": (text) => `"'${text}'"`,
  "blanks within and around quotes": (text) => ` ' ${text} ' `,
  "a blank before it": (text) => ` ${text}`,
  "a blank after it": (text) => `${text} `,
  "a no-break space": (text) => `${text}\u00a0`,
  "a line feed": (text) => `${text}\n`,
  "a line end of Windows": (text) => `${text}\r\n`,
  "a byte order mark": (text) => `\ufeff${text}`,
  "a comment": (text) => `${text}  # as in production`,
  "quotes and a comment": (text) => `'${text}' # it's the one in production`
}

describe("a setting", () => {
  it.each(Object.keys(wrappings))("with %s means its clean form", async (form) => {
    for (const setting of settings.filter((name) => name !== "SYNOD_SECRET")) {
      const { expected, result, warnings } = await vary(setting, wrappings[form]!)
      expect({ setting, result, warnings }).toEqual({ setting, result: expected, warnings: [] })
    }
  })

  it.each(["\ufeff*", "export *", "\ufeffexport *", " * ", "lower case"])(
    "whose name is written as %j is read",
    async (form) => {
      for (const setting of settings) {
        const name = form.includes("*") ? form.replace("*", setting) : setting.toLowerCase()
        const { expected, result } = await vary(setting, String, name)
        expect({ setting, result }).toEqual({ setting, result: expected })
      }
    }
  )

  it("may end with a comma", async () => {
    for (const setting of settings.filter((name) => !/_(SECRET|TOKENS|URL)$/.test(name))) {
      const { expected, result } = await vary(setting, (text) => `${text},`)
      expect({ setting, result }).toEqual({ setting, result: expected })
    }
  })

  it.each<[string, (text: string) => string]>([
    ["SYNOD_JOIN", () => "True"],
    ["SYNOD_CREATE", () => "FALSE"],
    ["SYNOD_ALGORITHM", () => "Multi-Paxos"],
    ["SYNOD_POSTGRES_URL", (text) => text.replace("postgres", "Postgres")],
    ["SYNOD_DATA", (text) => text.replace(homedir(), "~")],
    ["SYNOD_TOKENS_FILE", (text) => text.replace(homedir(), "~")],
    ["SYNOD_PEERS", (text) => `, ${text.replace(",", " ,,\r\n ").replace("=", " = ")} ,`],
    ["SYNOD_PEERS", (text) => text.replace(",", ", # the first\n")],
    ["SYNOD_PEERS", (text) => `"${text.replace(",", "\", \"")}"`]
  ])("%s is understood in a form of its kind", async (setting, form) => {
    const { expected, result } = await vary(setting, form)
    expect(result).toEqual(expected)
  })

  it.each<[string, (text: string) => string]>([
    ["a quote without its partner", (text) => `"${text}`],
    ["a variable that nothing has expanded", () => "$VALUE"],
    ["a variable that nothing has expanded", () => "${VALUE}"],
    ["a variable that nothing has expanded", () => "$(VALUE)"]
  ])("with %s is refused", async (cause, form) => {
    // a schema is judged with its database, and the server refuses tokens that are not JSON
    const judged = settings.filter((name) => !/_(SECRET|SCHEMA)$/.test(name))
    for (const setting of judged.filter((name) => name !== "SYNOD_TOKENS" || !cause.includes("quote"))) {
      const { result } = await vary(setting, form)
      expect(result).toMatch(new RegExp(`${setting} .*${cause}`))
      expect(result).not.toContain("pa$word")
    }
  })

  it.each<[Environment, string]>([
    [{ SYNOD_DATA: "da\u200bta" }, `SYNOD_DATA is "da\\u200bta", which has an invisible character`],
    [{ SYNOD_DATA: "\"\"" }, "which is empty"],
    [{ SYNOD_DATA: "~ann/data" }, "the home folder of another user"],
    [{ SYNOD_DATA: "%APPDATA%\\bank" }, "nothing has expanded"],
    [{ SYNOD_CREATE: "no" }, "SYNOD_CREATE takes today's date as YYYY-MM-DD, true or false"],
    [{ SYNOD_ID: "a", SYNOD_PEERS: "a=127.0.0.1:1, # first b=127.0.0.1:2" }, "has an entry within a comment"],
    [{ "\ufeffSYNOD_DAT": "x" }, `there is no setting "\\ufeffSYNOD_DAT"`],
    [{ SYNOD_DATA: "one", synod_data: "other" }, "there is no setting synod_data"]
  ])("is refused for %j", async (variables, cause) => expect((await planWith(variables)).result).toContain(cause))

  it("that has swallowed the next line is refused, and the refusal quotes no value", async () => {
    for (const setting of settings) {
      for (const gap of ["", "\r", " "]) {
        const { result } = await vary(setting, (text) => `${text}${gap}SYNOD_SECRET=hunter`)
        expect(result).toMatch(new RegExp(`${setting} has another variable within its value`))
        expect(result).not.toMatch(/hunter|pa\$word/)
      }
    }
    const { expected, result } = await vary("SYNOD_DATA", (text) => `${text} # was SYNOD_DATA=old`)
    expect(result).toEqual(expected)
    expect((await planWith({ "SYNOD_SECRET: hunter": "" })).result).toMatch(/no setting "SYNOD_SECRET:...";/)
  })

  it("of the real environment overrides the first line of a file with a byte order mark", async () => {
    const { result } = await planWith({ "\ufeffSYNOD_DATA": "of-the-file", SYNOD_DATA: "of-the-shell" })
    expect(result).toMatchObject({ store: { data: "of-the-shell" } })
  })

  it("in the code stays literal", async () => {
    const { result } = await planWith({ SYNOD_DATA: "$UNUSED" }, { data: "'~/$x' ", cluster: "\"bank\"" })
    expect(result).toMatchObject({ cluster: "\"bank\"", store: { data: "'~/$x' " } })
    expect((await planWith({}, { id: "a", peers: "a=127.0.0.1:1," })).result).toMatch(
      /peers has an empty entry.* comma/
    )
  })
})

describe("a secret", () => {
  it("keeps its bytes, and a warning that does not quote it names what surrounds it", async () => {
    for (
      const secret of [
        "hunter-and-gatherer\n",
        "\"hunter-and-gatherer\"",
        " hunter-and-gatherer",
        "${HUNTER_AND_GATHERER}"
      ]
    ) {
      const { result, warnings } = await vary("SYNOD_SECRET", () => secret)
      expect(result).toMatchObject({ tcp: { secret } })
      expect(warnings).toEqual([
        expect.stringMatching(/^synod: SYNOD_SECRET has quotes, blanks or a line end(?!.*hunter)/i)
      ])
    }
  })

  it("may have any character", async () => {
    const secret = "'a$b #c,0123456789"
    expect(await vary("SYNOD_SECRET", () => secret)).toMatchObject({ result: { tcp: { secret } }, warnings: [] })
    const tokens = `[{"name":"operator #1","token":"$TOKEN"}]`
    expect((await vary("SYNOD_TOKENS", () => tokens)).result).toMatchObject({ http: { tokens } })
  })
})

it("SYNOD_ACCEPT_DISK is read in each form", () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  for (const form of Object.values(wrappings)) {
    vi.stubEnv("\ufeffSYNOD_ACCEPT_DISK", form("K3X, Locks@1 z9,"))
    expect(acceptedTokens()).toEqual(["k3x", "Locks@1", "z9"])
  }
})
