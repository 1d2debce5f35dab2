/** A connection has the protection that its settings say, or is refused with the cause. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Redacted } from "effect"
import { SqlClient } from "effect/sql/SqlClient"
import { createPrivateKey } from "node:crypto"
import { chownSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { ConnectionOptions } from "node:tls"
import { Client } from "pg"
import { ActorStore } from "synod/durable/ActorStore"
import * as PostgresClient from "synod/durable/PostgresClient"
import * as PostgresLog from "synod/services/PostgresLog"
import { vi } from "vitest"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { withTlsInOption } from "../../src/postgres/driver.js"
import { makeLogin } from "../../src/postgres/login.js"
import { refusalOf } from "../../src/postgres/refusal.js"
import { tlsOf } from "../../src/postgres/tls.js"
import { authority, loopback, member, stranger } from "../network/certificates.js"
import { quiet } from "../services/support.js"
import { startOf, storeOf, users, withClient } from "./support.js"

/** `@` stands for the folder of the certificates, and a name in capitals is a variable. */
type Row = readonly [settings: string, ssl: boolean | ConnectionOptions | undefined, outcomes: ReadonlyArray<string>]

// The outcomes on three servers: without TLS, with a certificate for its address, and with one for another name.
const [ok, noTls, untrusted] = ["started", "does not support SSL", "sslrootcert=FILE"]
const plain = [ok, "no encryption", "no encryption"]
const encrypted = [noTls, ok, ok]
const named = [noTls, ok, "does not match"]
const publicOnly = [noTls, untrusted, untrusted]
const refused = (cause: string) => [cause, cause, cause]
const refusedOverTls = (cause: string) => [noTls, cause, cause]

const ca = `${loopback.cert}\n${authority}`
const trusting = { rejectUnauthorized: false }
const none = undefined

const table: ReadonlyArray<Row> = [
  ...["", "sslmode=allow", "sslmode=prefer", "PGSSLMODE=prefer", "user=scram&channel_binding=prefer"]
    .map((settings): Row => [settings, none, [ok, ok, ok]]),
  ...["ssl=0", "ssl=false", "sslmode=disable", "PGSSLMODE=disable", "sslmode=disable&sslrootcert=@ca"]
    .map((settings): Row => [settings, none, plain]),
  ...["ssl=true", "ssl=1", "sslmode=require", "sslmode=verify-ca", "sslmode=verify-full", "sslrootcert=system"]
    .map((settings): Row => [settings, none, publicOnly]),
  ...["ssl=true", "sslmode=allow", "sslmode=prefer", "sslmode=require", "sslmode=verify-full", "PGSSLMODE=require"]
    .flatMap((settings): Array<Row> => [[`${settings}&sslrootcert=@ca`, none, named], [settings, { ca }, named]]),
  ...["sslmode=no-verify", "ssl=no-verify", "PGSSLMODE=no-verify", "sslmode=require&uselibpqcompat=true"]
    .map((settings): Row => [settings, none, encrypted]),
  ["", false, plain],
  ["", true, publicOnly],
  ["", trusting, encrypted],
  ["", { ca }, named],
  ["", { ca, servername: "other" }, refusedOverTls("does not match")],
  ["sslmode=require", trusting, encrypted],
  ["sslmode=verify-ca&sslrootcert=@ca", none, encrypted],
  ["sslmode=verify-ca&sslrootcert=@stranger", none, publicOnly],
  ["sslmode=verify-ca&sslrootcert=@ca", { checkServerIdentity: () => new Error("pinned") }, refusedOverTls("pinned")],
  ["sslmode=no-verify&ssl_min_protocol_version=TLSv1.3", none, refusedOverTls("protocol version")],
  // variables
  ["PGSSLMODE=require", none, publicOnly],
  ["PGSSLMODE=verify-full&PGSSLROOTCERT=@ca", none, named],
  ["PGSSLMODE=require&PGSSLROOTCERT=@ca", false, plain],
  ["PGSSLMODE=disable&sslrootcert=@ca", none, named],
  ["NODE_TLS_REJECT_UNAUTHORIZED=0&sslmode=verify-full", none, publicOnly],
  // the stricter one applies
  ["sslmode=disable", { ca }, named],
  ["sslmode=require", false, publicOnly],
  ["sslmode=disable&ssl=true", none, publicOnly],
  ["sslmode=prefer&ssl=true", none, publicOnly],
  ["sslmode=verify-full", trusting, publicOnly],
  ["sslmode=verify-full", { ca, checkServerIdentity: () => undefined }, named],
  ["sslmode=no-verify&sslrootcert=@stranger", none, publicOnly],
  // certificates of the client
  ["user=certified&sslcert=@cert&sslkey=@locked&sslpassword=p", { ca }, named],
  ["user=certified&sslrootcert=@ca&sslcert=@cert&sslkey=@key", none, named],
  ["user=certified&sslrootcert=@ca", member, named],
  ["user=certified&PGSSLCERT=@cert&PGSSLKEY=@key", { ca }, named],
  ["user=certified", trusting, refusedOverTls("client certificate")],
  ["user=clear&channel_binding=prefer", trusting, encrypted],
  // a role that the server admits only without TLS
  ...["", "&sslmode=prefer", "&sslmode=allow"].map((mode): Row => [`user=plain${mode}`, none, [ok, ok, ok]]),
  ["user=plain", trusting, refusedOverTls("SSL encryption")],
  ["user=plain&sslmode=no-verify&ssl=true", trusting, refusedOverTls("SSL encryption")],
  ["user=plain&sslmode=prefer&sslrootcert=@ca", none, [noTls, "SSL encryption", "does not match"]],
  // what cannot be honoured
  ["sslcrl=@ca", { ca }, refusedOverTls("CRL")],
  ...["sslmode=required", "ssl=yes", "PGSSLMODE=on", "gssencmode=require"]
    .map((settings): Row => [settings, none, refused(`${settings} is not supported`)]),
  ["user=scram&sslmode=require&channel_binding=require", { ca }, refused("remove it, and use sslmode=verify-full")],
  ["PGCHANNELBINDING=require", trusting, refused("PGCHANNELBINDING=require is not supported")],
  ["sslMode=require", none, refused("sslMode is not supported")],
  ["require_auth=scram-sha-256", none, refused("require_auth is not supported")],
  ["application_name=a?sslmode=require", none, refused("a second ?")],
  ["sslrootcert=@missing", none, refused("sslrootcert cannot be read")],
  ["sslrootcert=@empty", none, refused("not a PEM file")],
  ["sslrootcert=@ca", { ca: stranger.cert }, refused("differ")],
  ["", { ca: "" }, refused("has no certificate")]
]

describe("the text of a URL", () => {
  const loginOf = (url: string) => makeLogin({ url: Redacted.make(`postgres://${url}`) })
  it("may have a user and a socket", () =>
    expect(loginOf("app:a;tls=@/b?host=/run/pg"))
      .toMatchObject({ host: "/run/pg", isTcp: false, config: { username: "app", database: "b" } }))
  it.each([
    ["h/b?application_name=x#1&sslmode=require", "%23"],
    ["h/b#?sslmode=require", "%23"],
    ["h/b?application_name=x;sslmode=require", "write &"],
    ["app:a/b@h/b", "percent-encode"],
    ["h:1,i:2/b", "one host"]
  ])("%s is refused with advice", (url, advice) => expect(() => loginOf(url)).toThrow(advice))
  it("with a wrong sslpassword names that setting", () =>
    expect(refusalOf(Object.assign(new Error("bad decrypt"), { code: "ERR_OSSL_BAD_DECRYPT" }), "")?.detail)
      .toContain("sslpassword"))
})

it.live("the client of an application checks the certificate against an IP address, and not against localhost", () =>
  Effect.gen(function*() {
    const { ssl } = yield* withTlsInOption({ url: Redacted.make("postgres://app@127.0.0.2/b?sslmode=verify-full") })
    expect(ssl).toMatchObject({ host: "127.0.0.2", rejectUnauthorized: true })
  }))

it("a contradiction names both settings", () =>
  expect(tlsOf({ parameters: { sslmode: "disable" }, option: true, variables: {} }).warning)
    .toBe("sslmode=disable contradicts the option ssl, which is stricter and applies"))

describe.skipIf(binaries() === undefined)("TLS to PostgreSQL", { concurrent: false }, () => {
  const servers: Array<Server> = []
  let folder = ""
  const write = (name: string, text: string) => {
    writeFileSync(join(folder, name), text, { mode: 0o600 })
    chownSync(join(folder, name), statSync(folder).uid, statSync(folder).gid)
  }

  // A server with TLS admits only two roles without it, so the start of another proves that its connections are encrypted.
  beforeAll(async () => {
    for (const identity of [undefined, loopback, member]) {
      const server = await start()
      servers.push(server)
      const admin = new Client({ host: server.host, port: server.port, user: "synod", database: "postgres" })
      await admin.connect()
      await admin.query("SET password_encryption = 'scram-sha-256'")
      for (const role of ["certified", "scram", "clear", "plain", "either"]) {
        await admin.query(`CREATE USER ${role} SUPERUSER PASSWORD 'p'`)
      }
      folder = (await admin.query("SHOW data_directory")).rows[0].data_directory
      if (identity !== undefined) {
        const rules = ["certified all trust clientcert=verify-ca", "scram all scram-sha-256", "clear all password"]
        const plainRules = "hostnossl all plain,either all trust\nhostssl all either all scram-sha-256\n"
        Object.entries({
          ...member,
          ca,
          empty: "",
          locked: String(
            createPrivateKey(member.key).export({
              format: "pem",
              type: "pkcs8",
              cipher: "aes-128-cbc",
              passphrase: "p"
            })
          ),
          stranger: stranger.cert,
          "server.crt": identity.cert,
          "server.key": identity.key,
          "pg_hba.conf": plainRules + [...rules, "synod all trust"].map((rule) => `hostssl all ${rule}\n`).join(""),
          "postgresql.auto.conf": "ssl = on\nssl_ca_file = 'ca'\nssl_max_protocol_version = 'TLSv1.2'\n"
        }).forEach(([name, text]) => write(name, text))
        await admin.query("SELECT pg_reload_conf()")
        await vi.waitUntil(async () => (await admin.query("SHOW ssl")).rows[0].ssl === "on", 30_000)
      }
      await admin.end()
    }
  })
  afterAll(() => servers.forEach((server) => server.stop()))
  afterEach(() => void vi.unstubAllEnvs())

  const configOf = (server: number, settings: string, ssl?: Row[1]) => {
    const query = settings.replaceAll("@", `${folder}/`)
      .replaceAll(/\b([A-Z_]+)=([^&]*)/g, (_, name, value) => (vi.stubEnv(name, value), ""))
    const url = Redacted.make(`postgres://synod:p@127.0.0.1:${servers[server]!.port}/postgres?${query}`)
    return { url, ssl: typeof ssl === "object" ? { ...ssl } : ssl, connectTimeout: 60_000 }
  }

  /** A statement of the application, and then a store that is given its client. */
  const applicationOf = (config: ReturnType<typeof configOf>) =>
    Layer.effectDiscard(Effect.flatMap(SqlClient, (sql) => sql`SELECT 1`)).pipe(
      Layer.flatMap(() => users.store),
      Layer.provide(PostgresClient.layer(config))
    )

  for (const [settings, ssl, outcomes] of table) {
    it.live(`?${settings} with ssl: ${typeof ssl === "object" ? Object.keys(ssl) : ssl}`, () =>
      Effect.forEach(outcomes, (outcome, server) =>
        Effect.gen(function*() {
          expect(yield* startOf(storeOf(configOf(server, settings, ssl)))).toContain(outcome)
          const own = yield* startOf(applicationOf(configOf(server, settings, ssl)))
          expect(own === ok, `PostgresClient: ${own}`).toBe(outcome === ok)
          if (outcome === ok) return
          expect(yield* startOf(withClient("store", configOf(server, settings, ssl)))).not.toBe(ok)
        })))
  }

  it.live.each(Object.keys(users) as Array<keyof typeof users>)(
    "the %s takes only a client that honours its settings",
    (user) =>
      Effect.gen(function*() {
        const config = configOf(1, "user=certified", { ca, ...member })
        expect(yield* startOf(withClient(user, config))).toBe(ok)
        expect(yield* startOf(withClient(user, configOf(0, "ssl=true&sslmode=disable")))).toContain(
          "not honour ssl=true"
        )
        expect(yield* startOf(withClient(user, configOf(1, "user=scram&channel_binding=require", { ca }))))
          .toContain("channel_binding=require is not supported")
      })
  )

  it.live("a wrong password is not tried again without TLS", () =>
    Effect.gen(function*() {
      const config = configOf(1, "user=either&password=wrong")
      expect(yield* startOf(storeOf(config))).toContain("password authentication failed")
      expect(yield* startOf(applicationOf(config))).toContain("password authentication failed")
    }))

  it.live("a login that is refused with and without TLS gives both reasons", () =>
    Effect.gen(function*() {
      const outcome = yield* startOf(storeOf(configOf(1, "user=certified")))
      expect(outcome).toMatch(/client certificate.*without TLS: .*no encryption/)
      expect(yield* startOf(storeOf(configOf(1, "user=nobody")))).not.toContain("sslmode=disable")
    }))

  it.live("a log connects as a store does", () =>
    Effect.gen(function*() {
      const logOn = (server: number) => PostgresLog.layerConnect(configOf(server, "user=scram&sslrootcert=@ca"))
      for (const [server, outcome] of named.entries()) expect(yield* startOf(logOn(server))).toContain(outcome)
    }))

  it.live("each new connection reads the files again", () =>
    Effect.gen(function*() {
      write("renewed", ca)
      const config = configOf(1, "user=scram&sslrootcert=@renewed")
      const store = Context.get(yield* quiet(Layer.build(storeOf(config))), ActorStore)
      const read = store.get([{ table: "actors", partition: 0, key: "a" }])
      write("renewed", stranger.cert)
      expect((yield* Effect.flip(read)).message).toContain(untrusted)
      write("renewed", ca)
      yield* read
    }))
})
