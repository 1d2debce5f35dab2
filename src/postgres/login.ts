/**
 * Logs in with the package `pg`, as the settings of a connection say. `tls.ts` gives them their meaning.
 *
 * @internal
 */
import type * as PgClient from "@effect/sql-pg/PgClient"
import * as Redacted from "effect/Redacted"
import * as Result from "effect/Result"
import type * as Pg from "pg"
import { loginOf } from "./client.js"
import { parsers } from "./parsers.js"
import { mistake } from "./sql.js"
import type { Settings } from "./tls.js"
import { isAboutTls, tlsOf } from "./tls.js"

/** `pg` accepts texts that `URL` does not. */
const query = /(?<=\?)[^#]*/

const tlsParametersOf = (text: string) => [...new URLSearchParams(text)].filter(([name]) => isAboutTls(name))

const hasTls = (text: string, names: RegExp): boolean => [...text.matchAll(names)].some(([, name]) => isAboutTls(name!))

/** The URL of a socket may have a user without a host. */
const isMalformed = (url: string): boolean =>
  /^postgres(ql)?:/.test(url) && ![url, encodeURI(url)].some((text) => URL.canParse(text.replace("@/", "@socket/")))

export const settingsOf = ({ ssl, url }: PgClient.PgPoolConfig): Settings => {
  const whole = url === undefined ? "" : Redacted.value(url)
  const text = query.exec(whole)?.[0].trim() ?? ""
  if (isMalformed(whole)) {
    throw mistake("the URL is not valid; name one host, and percent-encode the user and the password, as %2F for /")
  }
  if (hasTls(/#.*/s.exec(whole)?.[0] ?? "", /[#?&;]([\w-]+)=/g)) {
    throw mistake("the URL has a # before a setting of TLS; write %23 there")
  }
  if (hasTls(text, /\?([^=&?]+)/g) || hasTls(text, /;\s*([\w-]+)=/g)) {
    throw mistake("the URL has a second ? or a ; before a setting of TLS; write & there")
  }
  return {
    parameters: Object.fromEntries(tlsParametersOf(text)),
    option: ssl ?? undefined,
    variables: { ...process.env }
  }
}

/** Removes the settings of TLS from a URL. In `pg`, any of them would replace the whole option `ssl`. */
export const withoutTls = (url: string): string =>
  url.replace(query, (text) => text.split("&").filter((pair) => tlsParametersOf(pair).length === 0).join("&"))

/** The options of a pool, or of its `Client`. */
export type Login = Pg.ClientConfig & { readonly Client: new(options?: Pg.ClientConfig) => Pg.Client }

/** Throws if a setting cannot be honoured. */
export const makeLogin = (pg: Pick<typeof Pg, "Client">, config: PgClient.PgPoolConfig): Login => {
  const [settings, login] = [settingsOf(config), loginOf(config)]
  let tls = tlsOf(settings)
  return {
    ...login,
    connectionString: login.connectionString && withoutTls(login.connectionString),
    Client: class extends pg.Client {
      constructor(options?: Pg.ClientConfig) {
        // certificates are renewed, and a file may be missing for that moment
        tls = Result.getOrElse(Result.try(() => tlsOf(settings)), () => tls)
        super({
          ...options,
          password: login.password, // a pool makes it non-enumerable
          types: parsers,
          ssl: tls.ssl,
          sslnegotiation: tls.isDirect ? "direct" : "postgres",
          enableChannelBinding: tls.binding !== "disable"
        })
        Object.assign(this, { binary: false }) // no option overrides `pg.defaults.binary`
        if (tls.ssl) tls.ssl.host ??= this.host // without it, Node.js checks the name "localhost" for an IP address
        if (tls.isOptional) allowPlain(this.connection)
        if (tls.binding === "require") requireBinding(this.connection)
      }
    }
  }
}

/** The methods of a connection that the types of `pg` lack. */
interface Connecting {
  connect(port: number | string, host?: string): void
  attachListeners(stream: Pg.Connection["stream"]): void
}

/** `pg` gives up when the server declines TLS. This takes that answer in its place, and lets the login begin. */
const allowPlain = (given: Pg.Connection): void => {
  const connection = given as Pg.Connection & Connecting
  const connect = connection.connect.bind(connection)
  connection.connect = (port: number | string, host?: string) => {
    connect(port, host)
    const { stream } = connection
    const onAnswer = stream.listeners("data").at(-1) as (answer: Buffer) => void // `connect` has just added it
    stream.off("data", onAnswer).once("data", (answer: Buffer) => {
      if (answer.toString() !== "N") return onAnswer(answer)
      connection.attachListeners(stream)
      connection.emit("sslconnect")
    })
  }
}

/** `pg` binds the channel only if the server offers it. Any other login ends here, before a password is sent. */
const requireBinding = (connection: Pg.Connection): void => {
  const emit = connection.emit.bind(connection)
  let phase: "open" | "proved" | "failed" = "open"
  connection.emit = (event: string, message?: { readonly mechanisms?: ReadonlyArray<string> }) => {
    if (event === "error") phase = "failed" // as for a wrong proof
    if (event === "authenticationSASLFinal" && phase === "open") phase = "proved"
    const isRefused = event === "readyForQuery"
      ? phase !== "proved"
      : event.endsWith("Password") || message?.mechanisms?.includes("SCRAM-SHA-256-PLUS") === false
    if (isRefused) {
      phase = "failed"
      connection.stream.destroy(mistake(
        "channel_binding=require, but the server offers a login without it; it needs scram-sha-256 in pg_hba.conf"
      ))
      return true
    }
    if (event === "readyForQuery") connection.emit = emit
    return emit(event, message)
  }
}
